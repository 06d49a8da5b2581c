// SPDX-License-Identifier: Apache-2.0
//! A set is a map to `true`, and a map of sets is a map of such maps.
//! The map stands in for registers too, and a counter is a map from each writer to its count.
use std::sync::Arc;
use workloads::collection::Replica;
use workloads::data::{digest, sum};
use workloads::scene::Operation;
use yrs::updates::decoder::Decode;
use yrs::{
    Any, Doc, Map, MapPrelim, MapRef, Out, ReadTxn, StateVector, Transact, TransactionMut, Update,
};

pub const SET: u8 = 0;
pub const LWW_MAP: u8 = 1;
pub const SETS: u8 = 2;
pub const COUNTER: u8 = 3;

pub struct Collection<const TYPE: u8> {
    doc: Doc,
    map: MapRef,
    writer: Arc<str>,
}

fn count_of(value: Out) -> u32 {
    value.cast().unwrap()
}

impl<const TYPE: u8> Collection<TYPE> {
    fn change(&self, transaction: &mut TransactionMut, operation: &Operation<String>) {
        let (key, value) = (operation.key.as_str(), operation.value.as_str());
        match TYPE {
            SET if operation.removes => drop(self.map.remove(transaction, key)),
            SET => drop(self.map.insert(transaction, key, true)),
            LWW_MAP => drop(self.map.insert(transaction, key, value)),
            COUNTER => {
                let count = self.map.get(transaction, &self.writer).map_or(0, count_of);
                self.map.insert(transaction, self.writer.clone(), count + 1);
            }
            _ => {
                let set = match self.map.get(transaction, key) {
                    Some(Out::YMap(set)) => set,
                    _ => self.map.insert(transaction, key, MapPrelim::default()),
                };
                set.insert(transaction, value, true);
            }
        }
    }
}

impl<const TYPE: u8> Replica for Collection<TYPE> {
    type Key = String;

    fn new(writer: u64) -> Self {
        let doc = Doc::with_client_id(writer);
        let map = doc.get_or_insert_map("m");
        let writer = writer.to_string().into();
        Collection { doc, map, writer }
    }
    fn fill(&mut self, operations: &[Operation<String>]) {
        let mut transaction = self.doc.transact_mut();
        operations
            .iter()
            .for_each(|each| self.change(&mut transaction, each));
    }
    fn update(&mut self, operation: &Operation<String>) -> Vec<u8> {
        let mut transaction = self.doc.transact_mut();
        self.change(&mut transaction, operation);
        transaction.encode_update_v1()
    }
    fn apply(&mut self, delta: &[u8]) {
        self.doc
            .transact_mut()
            .apply_update(Update::decode_v1(delta).unwrap())
            .unwrap();
    }
    fn merge(&mut self, other: &mut Self) {
        let known = self.doc.transact().state_vector();
        let news = other.doc.transact().encode_diff_v1(&known);
        self.apply(&news);
    }
    fn save(&self) -> Vec<u8> {
        self.doc
            .transact()
            .encode_state_as_update_v1(&StateVector::default())
    }
    fn load(bytes: &[u8], writer: u64) -> Self {
        let mut loaded = Self::new(writer);
        loaded.apply(bytes);
        loaded
    }
    fn contains(&self, key: &String) -> bool {
        TYPE == COUNTER || self.map.contains_key(&self.doc.transact(), key)
    }
    fn digest(&self) -> u64 {
        let transaction = self.doc.transact();
        sum(self.map.iter(&transaction).map(|(key, value)| {
            let key = key.as_bytes();
            match value {
                count if TYPE == COUNTER => digest(b"", "").wrapping_mul(count_of(count).into()),
                Out::Any(Any::String(text)) => digest(key, &text),
                Out::YMap(set) => sum(set.keys(&transaction).map(|element| digest(key, element))),
                _ => digest(key, ""),
            }
        }))
    }
}
