// SPDX-License-Identifier: Apache-2.0
//! A struct that holds a collection beside a counter. A delta says which field it is for.
use super::state::{State, Writer};
use crate::scene::Operation;
use crdts::{CmRDT, CvRDT, Dot, GCounter};
use serde::{Deserialize, Serialize};

#[derive(Default, Serialize, Deserialize)]
pub struct Document<S> {
    entries: S,
    visits: GCounter<u64>,
}

#[derive(Serialize, Deserialize)]
pub enum FieldDelta<D> {
    Entries(D),
    Visits(Dot<u64>),
}

impl<S: State> State for Document<S> {
    type Key = S::Key;
    type Delta = FieldDelta<S::Delta>;

    fn last_counter(&self, writer: u64) -> u64 {
        self.entries.last_counter(writer)
    }
    fn delta_of(&self, writer: &mut Writer, operation: &Operation<S::Key>) -> Self::Delta {
        FieldDelta::Entries(self.entries.delta_of(writer, operation))
    }
    fn apply_delta(&mut self, delta: Self::Delta) {
        match delta {
            FieldDelta::Entries(change) => self.entries.apply_delta(change),
            FieldDelta::Visits(increment) => self.visits.apply(increment),
        }
    }
    fn join(&mut self, other: Self) {
        self.entries.join(other.entries);
        self.visits.merge(other.visits);
    }
    fn has(&self, key: &S::Key) -> bool {
        self.entries.has(key)
    }
    fn digest(&self) -> u64 {
        self.entries.digest()
    }
}
