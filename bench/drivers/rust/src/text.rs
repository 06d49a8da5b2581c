// SPDX-License-Identifier: Apache-2.0
//! The replay of an editing history. Times are in ms.
use crate::data::{digest, writer_id};
use crate::figures::{mean_size, Figures};
use crate::meters::{heap_bytes, timed};

/// An edit returns its delta if the editor makes deltas, and otherwise no bytes.
pub trait Editor: Sized {
    fn new(writer: u64, makes_deltas: bool) -> Self;
    fn insert(&mut self, at: usize, text: &str) -> Vec<u8>;
    fn erase(&mut self, at: usize, count: usize) -> Vec<u8>;
    /// Ends a series of edits.
    fn finish(&mut self) {}
    fn apply(&mut self, delta: &[u8]);
    fn save(&self) -> Vec<u8>;
    fn load(bytes: &[u8], writer: u64) -> Self;
    fn text(&self) -> String;
}

pub struct Edit<'a> {
    pub at: usize,
    pub erased: usize,
    pub inserted: &'a str,
}

/// bench/text/edits.py has the format.
pub fn parse(mut file: &[u8]) -> Vec<Edit<'_>> {
    let mut edits = Vec::new();
    while !file.is_empty() {
        let word = |at: usize| u32::from_le_bytes(file[at..at + 4].try_into().unwrap()) as usize;
        let (inserted, rest) = file[12..].split_at(word(8));
        let inserted = std::str::from_utf8(inserted).unwrap();
        edits.push(Edit {
            at: word(0),
            erased: word(4),
            inserted,
        });
        file = rest;
    }
    edits
}

fn play<E: Editor>(edits: &[Edit], makes_deltas: bool, mut send: impl FnMut(Vec<u8>)) -> E {
    let mut editor = E::new(writer_id(0), makes_deltas);
    for edit in edits {
        if edit.erased != 0 {
            send(editor.erase(edit.at, edit.erased));
        }
        if !edit.inserted.is_empty() {
            send(editor.insert(edit.at, edit.inserted));
        }
    }
    editor.finish();
    editor
}

/// Returns the final text.
fn update_and_apply<E: Editor>(edits: &[Edit], figures: &mut Figures) -> String {
    let mut deltas = Vec::with_capacity(2 * edits.len());
    let (ns, sender) = timed(|| play::<E>(edits, true, |delta| deltas.push(delta)));
    figures.add("update", ns / 1e6);
    figures.add("delta", mean_size(&deltas));

    let mut receiver = E::new(writer_id(1), false);
    let (ns, ()) = timed(|| deltas.iter().for_each(|delta| receiver.apply(delta)));
    figures.add("apply", ns / 1e6);
    let text = sender.text();
    assert!(receiver.text() == text);
    text
}

fn open_and_edit<E: Editor>(saved: &[u8], expected: &str, figures: &mut Figures) {
    let heap_before = heap_bytes();
    let (open_ns, (mut editor, text)) = timed(|| {
        let editor = E::load(saved, writer_id(1));
        let text = editor.text();
        (editor, text)
    });
    assert!(text == expected);
    drop(text);
    let (edit_ns, ()) = timed(|| {
        editor.insert(500, "x");
        editor.finish();
    });
    figures.add("memory", heap_bytes() - heap_before);
    figures.add("open", open_ns / 1e6);
    figures.add("edit", (open_ns + edit_ns) / 1e6);
}

/// The arguments are: text FILE REPEATS. Only opening is repeated.
pub fn run<E: Editor>(arguments: &[String]) {
    let file = std::fs::read(&arguments[1]).unwrap();
    let edits = parse(&file);
    let mut figures = Figures::default();
    let text = update_and_apply::<E>(&edits, &mut figures);
    figures.add_digest("check-text", digest(text.as_bytes(), ""));

    let (ns, editor) = timed(|| play::<E>(&edits, false, drop));
    figures.add("typed", ns / 1e6);
    let (ns, saved) = timed(|| editor.save());
    figures.add("save", ns / 1e6);
    figures.add("saved", saved.len() as f64);
    for _ in 0..arguments[2].parse().unwrap() {
        open_and_edit::<E>(&saved, &text, &mut figures);
    }
    figures.print();
}
