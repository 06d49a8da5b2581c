// SPDX-License-Identifier: Apache-2.0
//! The crate yrs.
mod collection;
mod keystrokes;
mod rich_text;

use collection::{Collection, COUNTER, LWW_MAP, SET, SETS};
use workloads::collection::run;

fn main() {
    let arguments = workloads::arguments();
    match arguments[0].as_str() {
        "keystrokes" => keystrokes::run(&arguments),
        name if name.starts_with("rich-") => {
            workloads::rich_text::run::<rich_text::Text>(&arguments);
        }
        _ => run_collection(&arguments),
    }
}

fn run_collection(arguments: &[String]) {
    match arguments[1].as_str() {
        "or_set" => run::<Collection<SET>>(arguments),
        "lww_map" | "registers" => run::<Collection<LWW_MAP>>(arguments),
        "sets" => run::<Collection<SETS>>(arguments),
        "g_counter" => run::<Collection<COUNTER>>(arguments),
        other => panic!("yrs has no {other}"),
    }
}
