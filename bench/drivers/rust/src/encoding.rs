// SPDX-License-Identifier: Apache-2.0
//! For peers without a format of their own: bincode with varints.
use bincode::Options;
use serde::{de::DeserializeOwned, Serialize};

pub fn encode(value: &impl Serialize) -> Vec<u8> {
    bincode::DefaultOptions::new().serialize(value).unwrap()
}

pub fn decode<T: DeserializeOwned>(bytes: &[u8]) -> T {
    bincode::DefaultOptions::new().deserialize(bytes).unwrap()
}
