// SPDX-License-Identifier: Apache-2.0
//! The counters and the vector clock of the crate crdts. The arguments are: counter TYPE REPLICAS.
use crdts::{CmRDT, GCounter, PNCounter, VClock};
use serde::{de::DeserializeOwned, Serialize};
use workloads::data::{mix, writer_id};
use workloads::encoding::{decode, encode};
use workloads::figures::Figures;
use workloads::meters::counted;

const EARLIER_UPDATES: u64 = 1000;
const COUNTED_UPDATES: u64 = 500;

fn run<C>(replicas: u64, increment: impl Fn(&C, u64) -> C::Op, total: impl Fn(&C) -> u64)
where
    C: CmRDT + Clone + Default + PartialEq,
    C::Op: Serialize + DeserializeOwned,
{
    let random_writer = |number| writer_id(mix(number) % replicas);
    let mut sender = C::default();
    let earlier = (0..EARLIER_UPDATES).map(random_writer);
    for writer in (0..replicas).map(writer_id).chain(earlier) {
        sender.apply(increment(&sender, writer));
    }
    let mut receiver = sender.clone();

    let writers: Vec<_> = (0..COUNTED_UPDATES)
        .map(|number| random_writer(EARLIER_UPDATES + number))
        .collect();
    let mut deltas = Vec::with_capacity(writers.len());
    let update_ns = counted(|| {
        for &writer in &writers {
            let operation = increment(&sender, writer);
            deltas.push(encode(&operation));
            sender.apply(operation);
        }
    });
    let apply_ns = counted(|| deltas.iter().for_each(|each| receiver.apply(decode(each))));
    assert!(receiver == sender);

    let mut figures = Figures::default();
    figures.add("update", update_ns / COUNTED_UPDATES as f64);
    figures.add("apply", apply_ns / COUNTED_UPDATES as f64);
    figures.add("check-total", total(&receiver) as f64);
    figures.print();
}

fn main() {
    let arguments = workloads::arguments();
    let replicas = arguments[2].parse().unwrap();
    match arguments[1].as_str() {
        "g_counter" => run(replicas, GCounter::inc, |counter| {
            counter.read().try_into().unwrap()
        }),
        "pn_counter" => run(replicas, PNCounter::inc, |counter| {
            counter.read().try_into().unwrap()
        }),
        "version_vector" => run(replicas, VClock::inc, |clock| {
            clock.iter().map(|dot| dot.counter).sum()
        }),
        other => panic!("crdts has no {other}"),
    }
}
