// SPDX-License-Identifier: Apache-2.0
//! The limit: a hash map of strings, which is no CRDT. In a merge the other side's value wins.
use rustc_hash::FxHashMap;
use workloads::collection::{run, Replica};
use workloads::data::{sum, Key};
use workloads::encoding::{decode, encode};
use workloads::scene::Operation;

struct PlainMap(FxHashMap<String, String>);

impl Replica for PlainMap {
    type Key = String;

    fn new(_writer: u64) -> Self {
        PlainMap(FxHashMap::default())
    }
    fn fill(&mut self, operations: &[Operation<String>]) {
        for each in operations {
            self.0.insert(each.key.clone(), each.value.clone());
        }
    }
    fn update(&mut self, operation: &Operation<String>) -> Vec<u8> {
        self.0
            .get_mut(&operation.key)
            .unwrap()
            .clone_from(&operation.value);
        encode(&(&operation.key, &operation.value))
    }
    fn apply(&mut self, delta: &[u8]) {
        let (key, value) = decode(delta);
        self.0.insert(key, value);
    }
    fn merge(&mut self, other: &mut Self) {
        self.0.extend(std::mem::take(&mut other.0));
    }
    fn save(&self) -> Vec<u8> {
        encode(&self.0)
    }
    fn load(bytes: &[u8], _writer: u64) -> Self {
        PlainMap(decode(bytes))
    }
    fn contains(&self, key: &String) -> bool {
        self.0.contains_key(key)
    }
    fn digest(&self) -> u64 {
        sum(self.0.iter().map(|(key, value)| key.digest_with(value)))
    }
}

fn main() {
    run::<PlainMap>(&workloads::arguments());
}
