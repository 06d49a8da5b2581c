// SPDX-License-Identifier: Apache-2.0
//! The counterparts of `or_set` and `or_map`.
use super::state::{State, Writer};
use crate::data::{sum, Key};
use crate::scene::Operation;
use crdts::{CmRDT, CvRDT, MVReg, Map, Orswot};

pub type Set<K> = Orswot<K, u64>;
pub type Sets<K> = Map<K, Set<String>, u64>;
pub type Registers<K> = Map<K, MVReg<String, u64>, u64>;

/// What the three have in common, though no trait of the crate has `read_ctx`.
macro_rules! causal_members {
    () => {
        type Key = K;
        type Delta = <Self as CmRDT>::Op;

        fn last_counter(&self, writer: u64) -> u64 {
            self.read_ctx().add_clock.get(&writer)
        }
        fn apply_delta(&mut self, delta: Self::Delta) {
            self.apply(delta);
        }
        fn join(&mut self, other: Self) {
            self.merge(other);
        }
    };
}

impl<K: Key> State for Set<K> {
    causal_members!();

    fn delta_of(&self, writer: &mut Writer, operation: &Operation<K>) -> Self::Delta {
        let element = &operation.key;
        if operation.removes {
            self.rm(element.clone(), self.contains(element).derive_rm_ctx())
        } else {
            self.add(element.clone(), writer.next_context())
        }
    }
    fn has(&self, key: &K) -> bool {
        self.contains(key).val
    }
    fn digest(&self) -> u64 {
        sum(self.iter().map(|element| element.val.digest_with("")))
    }
}

impl<K: Key> State for Sets<K> {
    causal_members!();

    fn delta_of(&self, writer: &mut Writer, operation: &Operation<K>) -> Self::Delta {
        self.update(
            operation.key.clone(),
            writer.next_context(),
            |set, context| set.add(operation.value.clone(), context),
        )
    }
    fn has(&self, key: &K) -> bool {
        self.get(key).val.is_some()
    }
    fn digest(&self) -> u64 {
        sum(self.iter().map(|entry| {
            let (key, set) = entry.val;
            sum(set.iter().map(|element| key.digest_with(element.val)))
        }))
    }
}

impl<K: Key> State for Registers<K> {
    causal_members!();

    fn delta_of(&self, writer: &mut Writer, operation: &Operation<K>) -> Self::Delta {
        self.update(
            operation.key.clone(),
            writer.next_context(),
            |register, mut context| {
                // The register's own clock is enough, and much smaller than the map's.
                context.clock = register.read_ctx().add_clock;
                context.clock.apply(context.dot);
                register.write(operation.value.clone(), context)
            },
        )
    }
    fn has(&self, key: &K) -> bool {
        self.get(key).val.is_some()
    }
    fn digest(&self) -> u64 {
        sum(self.iter().map(|entry| {
            let (key, register) = entry.val;
            sum(register
                .read()
                .val
                .iter()
                .map(|value| key.digest_with(value)))
        }))
    }
}
