// SPDX-License-Identifier: Apache-2.0
//! What a driver prints: one line of names, each followed by the median of its values.
use std::collections::BTreeMap;

#[derive(Default)]
pub struct Figures(BTreeMap<String, Vec<f64>>);

impl Figures {
    pub fn add(&mut self, name: &str, value: f64) {
        self.0.entry(name.into()).or_default().push(value);
    }

    /// Keeps as many bits as a double holds exactly.
    pub fn add_digest(&mut self, name: &str, digest: u64) {
        self.add(name, (digest >> 16) as f64);
    }

    pub fn print(self) {
        for (name, mut values) in self.0 {
            values.sort_by(f64::total_cmp);
            print!("{name} {:.3} ", values[values.len() / 2]);
        }
        println!();
    }
}

pub fn mean_size(deltas: &[Vec<u8>]) -> f64 {
    deltas.iter().map(Vec::len).sum::<usize>() as f64 / deltas.len() as f64
}
