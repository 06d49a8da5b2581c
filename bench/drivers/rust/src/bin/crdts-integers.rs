// SPDX-License-Identifier: Apache-2.0
//! The crate crdts, with integers as keys.
use workloads::with_crdts::{run, Alone};

fn main() {
    run::<u64, Alone>();
}
