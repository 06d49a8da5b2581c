// SPDX-License-Identifier: Apache-2.0
//! The crate crdts, with the collection inside a struct.
use workloads::with_crdts::{run, InStruct};

fn main() {
    run::<String, InStruct>();
}
