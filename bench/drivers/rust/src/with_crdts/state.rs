// SPDX-License-Identifier: Apache-2.0
//! Makes a replica of a type that sends operations.
use crate::collection::Replica;
use crate::data::Key;
use crate::encoding::{decode, encode};
use crate::scene::Operation;
use crdts::{ctx::AddCtx, Dot, VClock};
use serde::{de::DeserializeOwned, Serialize};

/// It counts its own dots, so that an add need not copy the whole clock.
pub struct Writer {
    pub id: u64,
    last_counter: u64,
}

impl Writer {
    pub fn next_context(&mut self) -> AddCtx<u64> {
        self.last_counter += 1;
        AddCtx {
            clock: VClock::new(),
            dot: Dot::new(self.id, self.last_counter),
        }
    }
}

pub trait State: Default + Serialize + DeserializeOwned {
    type Key: Key;
    type Delta: Serialize + DeserializeOwned;

    fn last_counter(&self, _writer: u64) -> u64 {
        0
    }
    fn delta_of(&self, writer: &mut Writer, operation: &Operation<Self::Key>) -> Self::Delta;
    fn apply_delta(&mut self, delta: Self::Delta);
    fn join(&mut self, other: Self);
    fn has(&self, key: &Self::Key) -> bool;
    fn digest(&self) -> u64;
}

pub struct StateReplica<S> {
    state: S,
    writer: Writer,
}

impl<S: State> Replica for StateReplica<S> {
    type Key = S::Key;

    fn new(id: u64) -> Self {
        StateReplica {
            state: S::default(),
            writer: Writer {
                id,
                last_counter: 0,
            },
        }
    }
    fn fill(&mut self, operations: &[Operation<S::Key>]) {
        for operation in operations {
            let delta = self.state.delta_of(&mut self.writer, operation);
            self.state.apply_delta(delta);
        }
    }
    fn update(&mut self, operation: &Operation<S::Key>) -> Vec<u8> {
        let delta = self.state.delta_of(&mut self.writer, operation);
        let bytes = encode(&delta);
        self.state.apply_delta(delta);
        bytes
    }
    fn apply(&mut self, delta: &[u8]) {
        self.state.apply_delta(decode(delta));
    }
    fn merge(&mut self, other: &mut Self) {
        self.state.join(std::mem::take(&mut other.state));
    }
    fn save(&self) -> Vec<u8> {
        encode(&self.state)
    }
    fn load(bytes: &[u8], id: u64) -> Self {
        let state: S = decode(bytes);
        let last_counter = state.last_counter(id);
        StateReplica {
            state,
            writer: Writer { id, last_counter },
        }
    }
    fn contains(&self, key: &S::Key) -> bool {
        self.state.has(key)
    }
    fn digest(&self) -> u64 {
        self.state.digest()
    }
}
