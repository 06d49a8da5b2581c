// SPDX-License-Identifier: Apache-2.0
//! The workloads of rich text, as in `rich/workloads.cpp` beside this crate. Times are in µs.
mod steps;

use crate::data::{digest, mix, writer_id};
use crate::figures::{mean_size, Figures};
use crate::meters::timed;
use std::collections::BTreeMap;
pub use steps::Step;

const MARKS: u64 = 1000;
const REPEATS: usize = 5;

pub struct Span {
    pub text: String,
    pub marks: BTreeMap<String, String>,
}

pub trait RichText: Sized {
    /// A span as the library returns it.
    type Piece;

    fn new(writer: u64) -> Self;
    fn load(bytes: &[u8], writer: u64) -> Self;
    fn save(&self) -> Vec<u8>;
    /// Takes the steps in as few transactions as suits the library.
    fn edit(&mut self, steps: &[Step]);
    /// Takes one step, and returns its delta.
    fn send(&mut self, step: &Step) -> Vec<u8>;
    /// From now on, a listener reads the changes of each delta.
    fn listen(&mut self);
    fn receive(&mut self, delta: &[u8]);
    /// The new letters that the listener has seen.
    fn letters_reported(&self) -> usize;
    fn pieces(&self) -> Vec<Self::Piece>;
    fn span_of(piece: Self::Piece) -> Span;
}

/// Neighbours of one format are joined.
fn spans_of<T: RichText>(text: &T) -> Vec<Span> {
    let mut spans: Vec<Span> = text.pieces().into_iter().map(T::span_of).collect();
    spans.dedup_by(|next, last| {
        let is_same_format = next.marks == last.marks;
        if is_same_format {
            last.text += &next.text;
        }
        is_same_format
    });
    spans
}

fn digest_of(text: &impl RichText) -> u64 {
    spans_of(text).iter().fold(0, |state, span| {
        let state = mix(state ^ digest(span.text.as_bytes(), ""));
        let marks = span.marks.iter();
        marks.fold(state, |state, (name, value)| {
            mix(state ^ digest(name.as_bytes(), value))
        })
    })
}

fn size_of_text(text: &impl RichText) -> usize {
    spans_of(text).iter().map(|span| span.text.len()).sum()
}

/// The mean time of a step that is a whole transaction.
fn time_each(text: &mut impl RichText, steps: &[Step]) -> f64 {
    let (ns, ()) = timed(|| steps.chunks(1).for_each(|step| text.edit(step)));
    ns / 1e3 / steps.len() as f64
}

fn send_each(text: &mut impl RichText, steps: &[Step]) -> Vec<Vec<u8>> {
    steps.iter().map(|step| text.send(step)).collect()
}

/// The mean time in which a reader takes a keystroke. The first is not timed.
fn time_received<T: RichText>(saved: &[u8], keystrokes: &[Step]) -> f64 {
    let mut sender = T::load(saved, writer_id(1));
    let deltas = send_each(&mut sender, keystrokes);
    let mut reader = T::load(saved, writer_id(2));
    reader.listen();
    reader.receive(&deltas[0]);
    let (ns, ()) = timed(|| deltas[1..].iter().for_each(|delta| reader.receive(delta)));
    assert_eq!(reader.letters_reported(), keystrokes.len());
    assert_eq!(digest_of(&reader), digest_of(&sender));
    ns / 1e3 / (deltas.len() - 1) as f64
}

/// The time of decoding and of all spans, and the text.
fn time_opening<T: RichText>(saved: &[u8]) -> (f64, T) {
    let (ns, (_pieces, text)) = timed(|| {
        let text = T::load(saved, writer_id(1));
        (text.pieces(), text)
    });
    (ns / 1e3, text)
}

fn sentence<T: RichText>(shape: &str, count: usize, figures: &mut Figures) {
    let history = match shape {
        "toggles" => steps::toggles(count),
        "comments" => steps::removed_comments(count),
        other => panic!("no sentence has the shape {other}"),
    };
    let mut text = T::new(writer_id(0));
    text.edit(&[steps::sentence()]);
    history.chunks(1).for_each(|step| text.edit(step));
    figures.add("saved", text.save().len() as f64);
    figures.add_digest("check-spans", digest_of(&text));
}

/// The ends of every eighth bold span. None starts a line, where Joinery has another rule.
fn ends_of_bold(text: &impl RichText) -> Vec<usize> {
    let mut end = 0;
    let bold_end = |span: Span| {
        end += span.text.len();
        (!span.marks.is_empty() && !span.text.ends_with('\n')).then_some(end)
    };
    let ends = spans_of(text).into_iter().filter_map(bold_end);
    ends.step_by(8).collect()
}

fn type_in_bold<T: RichText>(text: &mut T, saved: &[u8], figures: &mut Figures) {
    let ends = ends_of_bold(text);
    for (place, before_end) in [("inside", 4), ("end", 0)] {
        let cursors: Vec<usize> = ends.iter().map(|end| end - before_end).collect();
        let keystrokes = steps::keystrokes(&cursors);
        figures.add(&format!("key-{place}"), time_each(text, &keystrokes));
        figures.add_digest(&format!("check-{place}"), digest_of(text));
        let backspaces = steps::backspaces(&cursors);
        figures.add(&format!("backspace-{place}"), time_each(text, &backspaces));
        let received = time_received::<T>(saved, &keystrokes);
        figures.add(&format!("received-{place}"), received);
    }
}

fn marked_history<T: RichText>(file: &str, figures: &mut Figures) {
    let file = std::fs::read(file).unwrap();
    let mut text = T::new(writer_id(0));
    text.edit(&steps::history(&crate::text::parse(&file)));
    let (size, unmarked) = (size_of_text(&text), text.save().len() as f64);
    let deltas = send_each(&mut text, &steps::bold_marks(0..MARKS, size));
    let saved = text.save();
    figures.add("delta", mean_size(&deltas));
    figures.add("bytes", (saved.len() as f64 - unmarked) / MARKS as f64);
    figures.add("saved", saved.len() as f64);

    let further_marks = steps::bold_marks(MARKS..MARKS + 200, size);
    for _ in 0..REPEATS {
        let (open, mut opened) = time_opening::<T>(&saved);
        figures.add("open", open);
        figures.add("edit", open + time_each(&mut opened, &further_marks[..1]));
        figures.add("mark", time_each(&mut opened, &further_marks[1..]));
        figures.add_digest("check-marked", digest_of(&opened));
    }

    let (_, mut opened) = time_opening::<T>(&saved);
    opened.edit(&[Step::Insert(0, "x".into()), Step::Erase(0, 1)]); // does work only once
    type_in_bold(&mut opened, &saved, figures);
    for _ in 0..REPEATS {
        figures.add("spans", timed(|| opened.pieces()).0 / 1e3);
    }
    figures.add_digest("check-erased", digest_of(&opened));
}

fn import<T: RichText>(shape: &str, marks: usize, figures: &mut Figures) {
    let (preparation, steps) = steps::import(shape, marks);
    let mut text = T::new(writer_id(0));
    text.edit(&preparation);
    figures.add("mark", timed(|| text.edit(&steps)).0 / 1e3 / marks as f64);
    let saved = text.save();
    let (open, opened) = time_opening::<T>(&saved);
    figures.add("open", open / marks as f64);
    figures.add_digest("check-spans", digest_of(&opened));

    let size = size_of_text(&opened);
    let cursors: Vec<usize> = (0..20).map(|i| i * size / 20).collect();
    let received = time_received::<T>(&saved, &steps::keystrokes(&cursors));
    figures.add("received", received);
}

/// The arguments are `rich-history FILE`, `rich-sentence SHAPE COUNT` or `rich-import SHAPE COUNT`.
pub fn run<T: RichText>(arguments: &[String]) {
    let mut figures = Figures::default();
    let count = || arguments[2].parse().unwrap();
    match arguments[0].as_str() {
        "rich-sentence" => sentence::<T>(&arguments[1], count(), &mut figures),
        "rich-history" => marked_history::<T>(&arguments[1], &mut figures),
        "rich-import" => import::<T>(&arguments[1], count(), &mut figures),
        other => panic!("no workload is called {other}"),
    }
    figures.print();
}
