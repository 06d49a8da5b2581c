// SPDX-License-Identifier: Apache-2.0
//! The edits of the workloads, as in `rich/steps.hpp` beside this crate.
use crate::data::mix;
use crate::text::Edit;

const SENTENCE: &str = "The fox jumped.";
const LETTERS_PER_MARK: usize = 20;
const LONGEST_MARK: u64 = 30;
/// The keystrokes at one cursor.
const BURST: usize = 10;

/// The value of a mark such as bold is empty. The peers store `true` for it.
pub enum Step {
    Insert(usize, String),
    Erase(usize, usize),
    Mark(usize, usize, String, String),
    Unmark(usize, usize, String),
}

fn bold(at: usize, count: usize) -> Step {
    Step::Mark(at, count, "bold".into(), String::new())
}

fn comment(at: usize, count: usize, number: usize) -> Step {
    Step::Mark(at, count, format!("comment:{number}"), String::new())
}

/// The offset and length of a mark in a text of this size.
fn random_range(number: usize, size: usize) -> (usize, usize) {
    let random = mix(number as u64);
    let count = (1 + mix(random) % LONGEST_MARK) as usize;
    (random as usize % (size - count), count)
}

fn filler(size: usize) -> Step {
    Step::Insert(0, SENTENCE.chars().cycle().take(size).collect())
}

pub fn sentence() -> Step {
    filler(SENTENCE.len())
}

pub fn toggles(count: usize) -> Vec<Step> {
    let pair = |_| [bold(4, 3), Step::Unmark(4, 3, "bold".into())];
    (0..count / 2).flat_map(pair).collect()
}

pub fn removed_comments(count: usize) -> Vec<Step> {
    let pair = |i| [comment(4, 3, i), Step::Unmark(4, 3, format!("comment:{i}"))];
    (0..count).flat_map(pair).collect()
}

pub fn history(edits: &[Edit]) -> Vec<Step> {
    let mut steps = Vec::new();
    for edit in edits {
        if edit.erased != 0 {
            steps.push(Step::Erase(edit.at, edit.erased));
        }
        if !edit.inserted.is_empty() {
            steps.push(Step::Insert(edit.at, edit.inserted.into()));
        }
    }
    steps
}

/// Each makes eight letters bold.
pub fn bold_marks(numbers: std::ops::Range<u64>, size: usize) -> Vec<Step> {
    numbers
        .map(|i| bold(mix(i) as usize % (size - 8), 8))
        .collect()
}

/// The cursors ascend.
pub fn keystrokes(cursors: &[usize]) -> Vec<Step> {
    let burst = |&at: &usize| (at..at + BURST).map(|at| Step::Insert(at, "x".into()));
    cursors.iter().rev().flat_map(burst).collect()
}

/// They erase what `keystrokes` has typed.
pub fn backspaces(cursors: &[usize]) -> Vec<Step> {
    let burst = |&at: &usize| (at..at + BURST).rev().map(|at| Step::Erase(at, 1));
    cursors.iter().flat_map(burst).collect()
}

fn random_mark(number: usize, size: usize) -> Step {
    let (at, count) = random_range(number, size);
    let name = ["bold", "italic", "underline"][number % 3].into();
    if number % 4 == 3 {
        Step::Unmark(at, count, name)
    } else {
        Step::Mark(at, count, name, String::new())
    }
}

/// Bold is toggled at the first letter, and the other letters take that format.
fn typed_word(number: usize) -> [Step; 3] {
    let at = 5 * number;
    let toggle = if number.is_multiple_of(2) {
        bold(at, 1)
    } else {
        Step::Unmark(at, 1, "bold".into())
    };
    let (first, rest) = ("w".into(), "ord ".into());
    [Step::Insert(at, first), toggle, Step::Insert(at + 1, rest)]
}

fn colour(at: usize, count: usize, number: usize) -> Step {
    Step::Mark(at, count, "color".into(), format!("#{number:06x}"))
}

/// The steps that prepare a text, and those that give it this many marks.
pub fn import(shape: &str, marks: usize) -> (Vec<Step>, Vec<Step>) {
    let size = LETTERS_PER_MARK * marks;
    let at_random = |mark: fn(usize, usize, usize) -> Step| {
        let step = |i| {
            let (at, count) = random_range(i, size);
            mark(at, count, i)
        };
        (0..marks).map(step).collect()
    };
    match shape {
        "random" => {
            let steps = (0..marks).map(|i| random_mark(i, size));
            (vec![filler(size)], steps.collect())
        }
        "words" => (vec![], (0..marks).flat_map(typed_word).collect()),
        "colours" => (
            vec![filler(size), colour(0, size, marks)],
            at_random(colour),
        ),
        "comments" => (vec![filler(size)], at_random(comment)),
        other => panic!("no import has the shape {other}"),
    }
}
