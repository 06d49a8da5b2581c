// SPDX-License-Identifier: Apache-2.0
//! A server applies keystrokes to the text of a card, which is a map within the map of cards.
use workloads::data::{digest, writer_id};
use workloads::editor::{lines, NEWCOMER, OPEN_CARD};
use workloads::figures::Figures;
use workloads::meters::counted;
use yrs::updates::decoder::Decode;
use yrs::{
    Doc, GetString, Map, MapPrelim, MapRef, ReadTxn, StateVector, Text, TextPrelim, TextRef,
    Transact, Update,
};

struct Board(Doc);

impl Board {
    fn with_empty_card() -> Self {
        let doc = Doc::with_client_id(writer_id(3));
        let cards = doc.get_or_insert_map("cards");
        let mut transaction = doc.transact_mut();
        let card = cards.insert(&mut transaction, OPEN_CARD, MapPrelim::default());
        card.insert(&mut transaction, "body", TextPrelim::new(""));
        drop(transaction);
        Board(doc)
    }

    /// A copy that is loaded from the saved bytes.
    fn opened_by(&self, writer: u64) -> Self {
        let nothing = StateVector::default();
        let copy = Board(Doc::with_client_id(writer_id(writer)));
        copy.apply(&self.0.transact().encode_state_as_update_v1(&nothing));
        copy
    }

    fn body(&self) -> TextRef {
        let cards = self.0.get_or_insert_map("cards");
        let transaction = self.0.transact();
        let card: MapRef = cards.get(&transaction, OPEN_CARD).unwrap().cast().unwrap();
        card.get(&transaction, "body").unwrap().cast().unwrap()
    }

    fn insert(&self, at: usize, letters: &str) -> Vec<u8> {
        let body = self.body();
        let mut transaction = self.0.transact_mut();
        body.insert(&mut transaction, at as u32, letters);
        transaction.encode_update_v1()
    }

    fn apply(&self, update: &[u8]) {
        let update = Update::decode_v1(update).unwrap();
        self.0.transact_mut().apply_update(update).unwrap();
    }

    fn text(&self) -> String {
        self.body().get_string(&self.0.transact())
    }
}

fn with_text(letters: usize) -> Board {
    let board = Board::with_empty_card();
    let writers = [0, 1, 2].map(|writer| board.opened_by(writer));
    for line in lines(letters) {
        let update = writers[line.writer].insert(line.at, &line.letters);
        for each in writers.iter().chain([&board]) {
            each.apply(&update);
        }
    }
    board
}

pub fn run(arguments: &[String]) {
    let letters: usize = arguments[1].parse().unwrap();
    let saved = with_text(letters);
    let (client, server) = (saved.opened_by(NEWCOMER), saved.opened_by(4));
    let mut updates = (letters / 2..).map(|cursor| client.insert(cursor, "x"));
    server.apply(&updates.next().unwrap()); // does work only once

    let mut figures = Figures::default();
    let phases = [("first-answer", 20), ("later-answer", 256)];
    for (index, (name, count)) in phases.into_iter().enumerate() {
        let messages: Vec<_> = updates.by_ref().take(count).collect();
        let ns = counted(|| messages.iter().for_each(|each| server.apply(each)));
        figures.add(name, ns);
        figures.add(&format!("phase-{name}"), index as f64);
        figures.add(&format!("calls-{name}"), count as f64);
    }
    figures.add_digest("check-text", digest(b"", &server.text()));
    figures.print();
}
