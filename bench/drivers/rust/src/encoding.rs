// SPDX-License-Identifier: Apache-2.0
//! For peers without a format of their own: bincode with varints.
use bincode::config::standard;
use bincode::enc::write::SizeWriter;
use bincode::serde::{borrow_decode_from_slice, encode_into_slice, encode_into_writer};
use serde::{de::DeserializeOwned, Serialize};

/// It measures the size first, which costs less than a vector that grows.
pub fn encode(value: &impl Serialize) -> Vec<u8> {
    let mut size = SizeWriter::default();
    encode_into_writer(value, &mut size, standard()).unwrap();
    let mut bytes = vec![0; size.bytes_written];
    encode_into_slice(value, &mut bytes, standard()).unwrap();
    bytes
}

pub fn decode<T: DeserializeOwned>(bytes: &[u8]) -> T {
    borrow_decode_from_slice(bytes, standard()).unwrap().0
}
