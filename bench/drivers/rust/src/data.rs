// SPDX-License-Identifier: Apache-2.0
//! The keys, ids and digests that all sides compute alike.
use serde::{de::DeserializeOwned, Serialize};
use std::{fmt::Debug, hash::Hash};

/// SplitMix64.
pub fn mix(number: u64) -> u64 {
    let mut x = number.wrapping_add(0x9e3779b97f4a7c15);
    x = (x ^ (x >> 30)).wrapping_mul(0xbf58476d1ce4e5b9);
    x = (x ^ (x >> 27)).wrapping_mul(0x94d049bb133111eb);
    x ^ (x >> 31)
}

/// It has 53 bits, which is what yrs allows.
pub fn writer_id(number: u64) -> u64 {
    mix(number) >> 11
}

/// FNV-1a of a key followed by a value. The digest of a state is the sum over its entries.
pub fn digest(key: &[u8], value: &str) -> u64 {
    let step = |state: u64, byte: &u8| (state ^ u64::from(*byte)).wrapping_mul(0x100000001b3);
    key.iter()
        .chain(value.as_bytes())
        .fold(0xcbf29ce484222325, step)
}

pub fn sum(digests: impl Iterator<Item = u64>) -> u64 {
    digests.fold(0, u64::wrapping_add)
}

pub trait Key: Clone + Debug + Default + Hash + Ord + Serialize + DeserializeOwned {
    fn numbered(prefix: &str, number: u64) -> Self;
    fn digest_with(&self, value: &str) -> u64;
}

impl Key for String {
    fn numbered(prefix: &str, number: u64) -> Self {
        format!("{prefix}{:016x}", mix(number))
    }
    fn digest_with(&self, value: &str) -> u64 {
        digest(self.as_bytes(), value)
    }
}

impl Key for u64 {
    fn numbered(_prefix: &str, number: u64) -> Self {
        mix(number)
    }
    fn digest_with(&self, value: &str) -> u64 {
        digest(&self.to_le_bytes(), value)
    }
}
