// SPDX-License-Identifier: Apache-2.0
//! A save has the encoding v2 and a delta has v1, since each is the smaller there.
use std::sync::atomic::{AtomicUsize, Ordering::Relaxed};
use std::sync::Arc;
use workloads::rich_text::{RichText, Span, Step};
use yrs::types::text::{Diff, YChange};
use yrs::types::{Attrs, Delta};
use yrs::updates::decoder::Decode;
use yrs::{
    Any, ClientID, Doc, Observable, Options, Out, ReadTxn, StateVector, Text as _, TextRef,
    Transact, TransactionMut, Update,
};

pub struct Text {
    doc: Doc,
    text: TextRef,
    reported: Arc<AtomicUsize>,
}

fn new_letters(change: &Delta) -> usize {
    match change {
        Delta::Inserted(Out::Any(Any::String(letters)), _marks) => letters.len(),
        _ => 0,
    }
}

impl Text {
    /// The transaction is committed when it is dropped.
    fn take(&self, step: &Step) -> TransactionMut<'_> {
        let mut transaction = self.doc.transact_mut();
        let mut format = |at: usize, count: usize, name: &str, value: Any| {
            let marks = Attrs::from([(name.into(), value)]);
            self.text
                .format(&mut transaction, at as u32, count as u32, marks);
        };
        match *step {
            Step::Mark(at, count, ref name, ref value) => match value.as_str() {
                "" => format(at, count, name, true.into()),
                value => format(at, count, name, value.into()),
            },
            Step::Unmark(at, count, ref name) => format(at, count, name, Any::Null),
            Step::Insert(at, ref letters) => self.text.insert(&mut transaction, at as u32, letters),
            Step::Erase(at, count) => {
                self.text
                    .remove_range(&mut transaction, at as u32, count as u32);
            }
        }
        transaction
    }

    fn apply(&self, update: Update) {
        self.doc.transact_mut().apply_update(update).unwrap();
    }
}

impl RichText for Text {
    type Piece = Diff<YChange>;

    fn new(writer: u64) -> Self {
        let doc = Doc::with_options(Options {
            cleanup_formatting: false, // it searches after each received delta
            ..Options::with_client_id(ClientID::new(writer))
        });
        Text {
            text: doc.get_or_insert_text("t"),
            doc,
            reported: Arc::default(),
        }
    }
    fn load(bytes: &[u8], writer: u64) -> Self {
        let text = Text::new(writer);
        text.apply(Update::decode_v2(bytes).unwrap());
        text
    }
    fn save(&self) -> Vec<u8> {
        let nothing = StateVector::default();
        self.doc.transact().encode_state_as_update_v2(&nothing)
    }
    /// A commit joins neighbouring blocks, which shortens the search for each later offset.
    fn edit(&mut self, steps: &[Step]) {
        steps.iter().for_each(|step| drop(self.take(step)));
    }
    fn send(&mut self, step: &Step) -> Vec<u8> {
        self.take(step).encode_update_v1()
    }
    fn listen(&mut self) {
        let reported = self.reported.clone();
        self.text.observe("listener", move |transaction, event| {
            let letters = event.delta(transaction).iter().map(new_letters).sum();
            reported.fetch_add(letters, Relaxed);
        });
    }
    fn receive(&mut self, delta: &[u8]) {
        self.apply(Update::decode_v1(delta).unwrap());
    }
    fn letters_reported(&self) -> usize {
        self.reported.load(Relaxed)
    }
    fn pieces(&self) -> Vec<Self::Piece> {
        self.text.diff(&self.doc.transact(), YChange::identity)
    }
    fn span_of(piece: Self::Piece) -> Span {
        let shown = |(name, value): (Arc<str>, Any)| match value {
            Any::Null => None,
            Any::String(value) => Some((name.to_string(), value.to_string())),
            _ => Some((name.to_string(), String::new())),
        };
        let marks = piece.attributes.into_iter().flat_map(|marks| *marks);
        Span {
            text: piece.insert.cast().unwrap(),
            marks: marks.filter_map(shown).collect(),
        }
    }
}
