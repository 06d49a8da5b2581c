// SPDX-License-Identifier: Apache-2.0
//! The crate loro.
mod collection;
mod document;
mod text;

use collection::{Collection, COUNTERS, LWW_MAP, SET, SETS};
use workloads::collection::run;

fn main() {
    let arguments = workloads::arguments();
    if arguments[0] == "text" {
        return workloads::text::run::<text::Text>(&arguments);
    }
    match arguments[1].as_str() {
        "or_set" => run::<Collection<SET>>(&arguments),
        "lww_map" => run::<Collection<LWW_MAP>>(&arguments),
        "sets" => run::<Collection<SETS>>(&arguments),
        "counters" => run::<Collection<COUNTERS>>(&arguments),
        other => panic!("loro has no {other}"),
    }
}
