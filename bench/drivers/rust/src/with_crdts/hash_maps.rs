// SPDX-License-Identifier: Apache-2.0
//! The counterparts of `lww_map` and `g_map`. `crdts::Map` cannot hold an `LWWReg`, so these are
//! hash maps, which neither order nor erase keys.
use super::state::{State, Writer};
use crate::data::{sum, Key};
use crate::scene::Operation;
use crdts::{pncounter, CmRDT, CvRDT, LWWReg, PNCounter};
use rustc_hash::FxHashMap;
use std::collections::hash_map::Entry;

/// Its marker is a stamp and a writer.
type Register = LWWReg<String, (u64, u64)>;
pub type LwwMap<K> = FxHashMap<K, Register>;
pub type Counters<K> = FxHashMap<K, PNCounter<u64>>;

fn merge_entry<K: Key, V: CvRDT>(map: &mut FxHashMap<K, V>, key: K, value: V) {
    match map.entry(key) {
        Entry::Occupied(mut present) => present.get_mut().merge(value),
        Entry::Vacant(absent) => {
            absent.insert(value);
        }
    }
}

impl<K: Key> State for LwwMap<K> {
    type Key = K;
    type Delta = (K, Register);

    fn delta_of(&self, writer: &mut Writer, operation: &Operation<K>) -> Self::Delta {
        let marker = (operation.stamp, writer.id);
        (
            operation.key.clone(),
            LWWReg {
                val: operation.value.clone(),
                marker,
            },
        )
    }
    fn apply_delta(&mut self, (key, register): Self::Delta) {
        merge_entry(self, key, register);
    }
    fn join(&mut self, other: Self) {
        other
            .into_iter()
            .for_each(|(key, register)| merge_entry(self, key, register));
    }
    fn has(&self, key: &K) -> bool {
        self.contains_key(key)
    }
    fn digest(&self) -> u64 {
        sum(self
            .iter()
            .map(|(key, register)| key.digest_with(&register.val)))
    }
}

impl<K: Key> State for Counters<K> {
    type Key = K;
    type Delta = (K, pncounter::Op<u64>);

    fn delta_of(&self, writer: &mut Writer, operation: &Operation<K>) -> Self::Delta {
        let increment = match self.get(&operation.key) {
            Some(counter) => counter.inc(writer.id),
            None => PNCounter::new().inc(writer.id),
        };
        (operation.key.clone(), increment)
    }
    fn apply_delta(&mut self, (key, increment): Self::Delta) {
        self.entry(key).or_default().apply(increment);
    }
    fn join(&mut self, other: Self) {
        other
            .into_iter()
            .for_each(|(key, counter)| merge_entry(self, key, counter));
    }
    fn has(&self, key: &K) -> bool {
        self.contains_key(key)
    }
    fn digest(&self) -> u64 {
        sum(self.iter().map(|(key, counter)| {
            key.digest_with("")
                .wrapping_mul(counter.read().try_into().unwrap())
        }))
    }
}
