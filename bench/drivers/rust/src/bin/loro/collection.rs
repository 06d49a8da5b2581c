// SPDX-License-Identifier: Apache-2.0
//! A set is a map to `true`, and a map of sets is a map of such maps.
use crate::document::Document;
use loro::{Container, ExportMode, LoroCounter, LoroDoc, LoroMap, LoroValue, ValueOrContainer};
use workloads::collection::Replica;
use workloads::data::digest;
use workloads::scene::Operation;

pub const SET: u8 = 0;
pub const LWW_MAP: u8 = 1;
pub const SETS: u8 = 2;
pub const COUNTERS: u8 = 3;

pub struct Collection<const TYPE: u8> {
    document: Document,
    map: LoroMap,
}

impl<const TYPE: u8> Collection<TYPE> {
    fn of(doc: LoroDoc, writer: u64) -> Self {
        let map = doc.get_map("m");
        Collection {
            document: Document::of(doc, writer),
            map,
        }
    }

    // get_or_create_container is enough here, because no two writers create the same key.
    #[allow(deprecated)]
    fn change(&self, operation: &Operation<String>) -> loro::LoroResult<()> {
        let (key, value) = (operation.key.as_str(), operation.value.as_str());
        match TYPE {
            SET if operation.removes => self.map.delete(key),
            SET => self.map.insert(key, true),
            LWW_MAP => self.map.insert(key, value),
            SETS => self
                .map
                .get_or_create_container(key, LoroMap::new())?
                .insert(value, true),
            _ => self
                .map
                .get_or_create_container(key, LoroCounter::new())?
                .increment(1.0),
        }
    }
}

impl<const TYPE: u8> Replica for Collection<TYPE> {
    type Key = String;

    fn new(writer: u64) -> Self {
        Self::of(LoroDoc::new(), writer)
    }
    fn fill(&mut self, operations: &[Operation<String>]) {
        for batch in operations.chunks(100) {
            batch.iter().for_each(|each| self.change(each).unwrap());
            self.document.doc.commit();
        }
    }
    fn update(&mut self, operation: &Operation<String>) -> Vec<u8> {
        self.change(operation).unwrap();
        self.document.commit_and_encode()
    }
    fn apply(&mut self, delta: &[u8]) {
        self.document.doc.import(delta).unwrap();
    }
    fn merge(&mut self, other: &mut Self) {
        let known = self.document.doc.oplog_vv();
        self.apply(
            &other
                .document
                .doc
                .export(ExportMode::updates(&known))
                .unwrap(),
        );
    }
    fn save(&self) -> Vec<u8> {
        self.document.snapshot()
    }
    fn load(bytes: &[u8], writer: u64) -> Self {
        Self::of(LoroDoc::from_snapshot(bytes).unwrap(), writer)
    }
    fn contains(&self, key: &String) -> bool {
        self.map.get(key).is_some()
    }
    fn digest(&self) -> u64 {
        let mut sum = 0u64;
        let mut add = |key: &str, value: &str, times: u64| {
            sum = sum.wrapping_add(digest(key.as_bytes(), value).wrapping_mul(times));
        };
        let mut children = Vec::new();
        self.map.for_each(|key, value| match value {
            ValueOrContainer::Value(LoroValue::String(text)) => add(key, &text, 1),
            ValueOrContainer::Value(_) => add(key, "", 1),
            ValueOrContainer::Container(child) => children.push((key.to_string(), child)),
        });
        for (key, child) in children {
            match child {
                Container::Map(set) => set.for_each(|element, _| add(&key, element, 1)),
                Container::Counter(counter) => add(&key, "", counter.get() as u64),
                _ => unreachable!(),
            }
        }
        sum
    }
}
