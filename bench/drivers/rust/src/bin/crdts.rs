// SPDX-License-Identifier: Apache-2.0
//! The crate crdts, with strings as keys.
use workloads::with_crdts::{run, Alone};

fn main() {
    run::<String, Alone>();
}
