// SPDX-License-Identifier: Apache-2.0
//! The operations on a set or a map.
use crate::data::{mix, Key};

const SHORT_PREFIX: &str = "user:";
const LONG_PREFIX: &str = "tenants/acme-corporation/regions/eu-central/users/";
const FIRST_STAMP: u64 = 1_800_000_000_000 << 16;

pub struct Operation<K> {
    pub key: K,
    pub value: String,
    pub stamp: u64,
    pub removes: bool,
}

/// From the arguments VARIANT TYPE ENTRIES WRITERS REPEATS.
pub struct Scene {
    pub entries: u64,
    pub writers: u64,
    pub repeats: u64,
    prefix: &'static str,
    is_set: bool,
    adds_keys: bool,
    values_per_key: u64,
}

impl Scene {
    pub fn of(arguments: &[String]) -> Self {
        let number = |index: usize| arguments[index].parse().unwrap();
        let has_long_keys = arguments[0] == "long-strings";
        Scene {
            entries: number(2),
            writers: number(3),
            repeats: number(4),
            prefix: if has_long_keys {
                LONG_PREFIX
            } else {
                SHORT_PREFIX
            },
            is_set: arguments[1] == "or_set",
            adds_keys: arguments[0] == "new-keys",
            values_per_key: if arguments[1] == "sets" { 4 } else { 1 },
        }
    }

    pub fn keys(&self) -> u64 {
        self.entries / self.values_per_key
    }

    /// How many updates are timed, and how many reads.
    pub fn updates(&self) -> u64 {
        (self.entries / 2).min(20_000)
    }

    pub fn key<K: Key>(&self, number: u64) -> K {
        K::numbered(self.prefix, number)
    }

    /// What this writer puts in at the start.
    pub fn filling<K: Key>(&self, writer: u64) -> Vec<Operation<K>> {
        let per_key = self.values_per_key;
        (writer..self.keys())
            .step_by(self.writers as usize)
            .flat_map(|key| (0..per_key).map(move |nth| self.write(key, key * per_key + nth)))
            .collect()
    }

    /// A map's change writes to an old key. A set's adds a new element or removes an old one.
    /// In the variant new-keys, each adds a key.
    pub fn change<K: Key>(&self, number: u64) -> Operation<K> {
        let fresh = self.entries + number;
        if self.adds_keys || (self.is_set && number.is_multiple_of(2)) {
            return self.write(fresh, fresh);
        }
        Operation {
            removes: self.is_set,
            ..self.write(number * 1_000_003 % self.keys(), fresh)
        }
    }

    fn write<K: Key>(&self, key: u64, value: u64) -> Operation<K> {
        Operation {
            key: self.key(key),
            value: format!("{:016x}", mix(!value)),
            stamp: FIRST_STAMP + value,
            removes: false,
        }
    }
}
