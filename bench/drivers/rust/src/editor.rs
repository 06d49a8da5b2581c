// SPDX-License-Identifier: Apache-2.0
//! The text of a card, as in `apps/editor.hpp` beside this crate.
use crate::data::mix;

pub const OPEN_CARD: &str = "7";
const LINE_LENGTH: usize = 40;

/// The number of the writer whose edits are measured. It has not written before them.
pub const NEWCOMER: u64 = u64::MAX;

/// One of the insertions that make up a card's text.
pub struct Line {
    pub writer: usize,
    pub at: usize,
    pub letters: String,
}

fn line_of(number: usize) -> String {
    let order = mix(number as u64) & 0xffff_ffff_ffff;
    format!("tenant-0042/order/{order:012x} is paid.\n")
}

/// Three writers in turn insert a line between two random lines.
pub fn lines(letters: usize) -> impl Iterator<Item = Line> {
    (0..letters).step_by(LINE_LENGTH).map(|size| Line {
        writer: size % 3,
        at: mix(size as u64) as usize % (size / LINE_LENGTH + 1) * LINE_LENGTH,
        letters: line_of(size),
    })
}

pub fn pasted(letters: usize) -> String {
    let mut text: String = (0..letters).step_by(LINE_LENGTH).map(line_of).collect();
    text.truncate(letters);
    text
}
