// SPDX-License-Identifier: Apache-2.0
//! The crate loro.
mod collection;
mod document;
mod paste;
mod rich_text;
mod text;
mod tree;
mod undo;

use collection::{Collection, COUNTERS, LWW_MAP, SET, SETS};
use workloads::collection::run;

fn main() {
    let arguments = workloads::arguments();
    match arguments[0].as_str() {
        "text" => workloads::text::run::<text::Text>(&arguments),
        "paste" => paste::run(&arguments),
        "moves" => tree::time_moves(&arguments),
        "tree-sizes" => tree::measure_sizes(),
        "undo" => undo::run(&arguments),
        name if name.starts_with("rich-") => run_rich_text(&arguments),
        _ => run_collection(&arguments),
    }
}

fn run_collection(arguments: &[String]) {
    match arguments[1].as_str() {
        "or_set" => run::<Collection<SET>>(arguments),
        "lww_map" => run::<Collection<LWW_MAP>>(arguments),
        "sets" => run::<Collection<SETS>>(arguments),
        "counters" => run::<Collection<COUNTERS>>(arguments),
        other => panic!("loro has no {other}"),
    }
}

fn run_rich_text(arguments: &[String]) {
    if arguments.last().unwrap() == "without-history" {
        workloads::rich_text::run::<rich_text::Text<false>>(arguments);
    } else {
        workloads::rich_text::run::<rich_text::Text<true>>(arguments);
    }
}
