// SPDX-License-Identifier: Apache-2.0
//! A paste into the text of a card, which is a map within the map of cards.
use loro::{ExportMode, LoroDoc, LoroMap, LoroText};
use workloads::data::{digest, writer_id};
use workloads::editor::{lines, pasted, NEWCOMER, OPEN_CARD};
use workloads::figures::Figures;
use workloads::meters::timed;

/// It creates the card if that is missing.
fn body_of(doc: &LoroDoc) -> LoroText {
    let cards = doc.get_map("cards");
    let Some(card) = cards.get(OPEN_CARD) else {
        let card = cards.insert_container(OPEN_CARD, LoroMap::new()).unwrap();
        return card.insert_container("body", LoroText::new()).unwrap();
    };
    let card = card.into_container().unwrap().into_map().unwrap();
    let body = card.get("body").unwrap();
    body.into_container().unwrap().into_text().unwrap()
}

fn insert(doc: &LoroDoc, at: usize, letters: &str) {
    body_of(doc).insert(at, letters).unwrap();
    doc.commit();
}

/// The arguments are the letters of the paste, and those that both documents have before it.
pub fn run(arguments: &[String]) {
    let pasted = pasted(arguments[1].parse().unwrap());
    let (writer, reader) = (LoroDoc::new(), LoroDoc::new());
    for line in lines(arguments[2].parse().unwrap()) {
        writer.set_peer_id(writer_id(line.writer as u64)).unwrap();
        insert(&writer, line.at, &line.letters);
    }
    let send_news = || {
        let news = writer.export(ExportMode::updates(&reader.oplog_vv()));
        reader.import(&news.unwrap()).unwrap();
    };
    send_news();
    writer.set_peer_id(writer_id(NEWCOMER)).unwrap();

    let mut figures = Figures::default();
    figures.add("write", timed(|| insert(&writer, 0, &pasted)).0);
    figures.add("export-and-import", timed(send_news).0);
    figures.add_digest("check-text", digest(b"", &body_of(&reader).to_string()));
    figures.print();
}
