// SPDX-License-Identifier: Apache-2.0
//! A text commits after each edit if it makes deltas, and otherwise once at the end.
use crate::document::Document;
use loro::{LoroDoc, LoroText};
use workloads::text::Editor;

pub struct Text {
    document: Document,
    text: LoroText,
    makes_deltas: bool,
}

impl Text {
    fn of(doc: LoroDoc, writer: u64, makes_deltas: bool) -> Self {
        let text = doc.get_text("t");
        Text {
            document: Document::of(doc, writer),
            text,
            makes_deltas,
        }
    }

    fn delta(&mut self) -> Vec<u8> {
        if self.makes_deltas {
            self.document.commit_and_encode()
        } else {
            Vec::new()
        }
    }
}

impl Editor for Text {
    fn new(writer: u64, makes_deltas: bool) -> Self {
        Text::of(LoroDoc::new(), writer, makes_deltas)
    }
    fn insert(&mut self, at: usize, text: &str) -> Vec<u8> {
        self.text.insert(at, text).unwrap();
        self.delta()
    }
    fn erase(&mut self, at: usize, count: usize) -> Vec<u8> {
        self.text.delete(at, count).unwrap();
        self.delta()
    }
    fn finish(&mut self) {
        self.document.doc.commit();
    }
    fn apply(&mut self, delta: &[u8]) {
        self.document.doc.import(delta).unwrap();
    }
    fn save(&self) -> Vec<u8> {
        self.document.snapshot()
    }
    fn load(bytes: &[u8], writer: u64) -> Self {
        Text::of(LoroDoc::from_snapshot(bytes).unwrap(), writer, false)
    }
    fn text(&self) -> String {
        self.text.to_string()
    }
}
