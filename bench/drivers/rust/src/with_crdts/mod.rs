// SPDX-License-Identifier: Apache-2.0
//! The crate crdts. Each variant has its own program: in a shared one, the compiler inlines less.
mod causal;
mod hash_maps;
mod in_struct;
mod state;

use crate::collection;
use crate::data::Key;
use causal::{Registers, Set, Sets};
use hash_maps::{Counters, LwwMap};
use in_struct::Document;
use state::{State, StateReplica};

/// What holds the collection.
pub trait Holder {
    type Of<S: State>: State;
}

pub struct Alone;
impl Holder for Alone {
    type Of<S: State> = S;
}

pub struct InStruct;
impl Holder for InStruct {
    type Of<S: State> = Document<S>;
}

/// Runs the type that the command line names.
pub fn run<K: Key, H: Holder>() {
    let arguments = crate::arguments();
    let run_type = match arguments[1].as_str() {
        "or_set" => collection::run::<StateReplica<H::Of<Set<K>>>>,
        "lww_map" | "unordered_lww_map" => collection::run::<StateReplica<H::Of<LwwMap<K>>>>,
        "counters" => collection::run::<StateReplica<H::Of<Counters<K>>>>,
        "sets" => collection::run::<StateReplica<H::Of<Sets<K>>>>,
        "registers" => collection::run::<StateReplica<H::Of<Registers<K>>>>,
        other => panic!("crdts has no {other}"),
    };
    run_type(&arguments);
}
