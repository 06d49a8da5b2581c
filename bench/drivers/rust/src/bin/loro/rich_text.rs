// SPDX-License-Identifier: Apache-2.0
//! Without its history, a text is saved as a shallow snapshot.
use crate::document::Document;
use loro::event::DiffEvent;
use loro::{
    ContainerTrait, ExpandType, ExportMode, LoroDoc, LoroText, LoroValue, StyleConfig,
    StyleConfigMap, Subscription, TextDelta,
};
use std::sync::atomic::{AtomicUsize, Ordering::Relaxed};
use std::sync::Arc;
use workloads::rich_text::{RichText, Span, Step};

pub struct Text<const HAS_HISTORY: bool> {
    document: Document,
    text: LoroText,
    listener: Option<Subscription>,
    reported: Arc<AtomicUsize>,
}

fn new_letters(event: &DiffEvent) -> usize {
    let deltas = event.events.iter().map(|each| each.diff.as_text().unwrap());
    let inserts = deltas.flatten().filter_map(TextDelta::as_insert);
    inserts.map(|(letters, _marks)| letters.len()).sum()
}

impl<const HAS_HISTORY: bool> Text<HAS_HISTORY> {
    fn of(doc: LoroDoc, writer: u64) -> Self {
        let mut styles = StyleConfigMap::new();
        for name in ["bold", "italic", "underline", "color"] {
            styles.insert(name.into(), StyleConfig::new().expand(ExpandType::After));
        }
        let stays = StyleConfig::new().expand(ExpandType::None);
        styles.insert("comment".into(), stays);
        doc.config_text_style(styles);
        Text {
            text: doc.get_text("t"),
            document: Document::of(doc, writer),
            listener: None,
            reported: Arc::default(),
        }
    }

    fn take(&self, step: &Step) {
        let text = &self.text;
        match *step {
            Step::Insert(at, ref letters) => text.insert(at, letters),
            Step::Erase(at, count) => text.delete(at, count),
            Step::Mark(at, count, ref name, ref value) => match value.as_str() {
                "" => text.mark(at..at + count, name, true),
                value => text.mark(at..at + count, name, value),
            },
            Step::Unmark(at, count, ref name) => text.unmark(at..at + count, name),
        }
        .unwrap();
    }
}

impl<const HAS_HISTORY: bool> RichText for Text<HAS_HISTORY> {
    type Piece = LoroValue;

    fn new(writer: u64) -> Self {
        Self::of(LoroDoc::new(), writer)
    }
    fn load(bytes: &[u8], writer: u64) -> Self {
        Self::of(LoroDoc::from_snapshot(bytes).unwrap(), writer)
    }
    fn save(&self) -> Vec<u8> {
        if HAS_HISTORY {
            return self.document.snapshot();
        }
        let doc = &self.document.doc;
        let now = doc.oplog_frontiers();
        doc.export(ExportMode::shallow_snapshot(&now)).unwrap()
    }
    fn edit(&mut self, steps: &[Step]) {
        steps.iter().for_each(|step| self.take(step));
        self.document.doc.commit();
    }
    fn send(&mut self, step: &Step) -> Vec<u8> {
        self.take(step);
        self.document.commit_and_encode()
    }
    fn listen(&mut self) {
        let reported = self.reported.clone();
        let count = Arc::new(move |event: DiffEvent| {
            reported.fetch_add(new_letters(&event), Relaxed);
        });
        self.listener = Some(self.document.doc.subscribe(&self.text.id(), count));
    }
    fn receive(&mut self, delta: &[u8]) {
        self.document.doc.import(delta).unwrap();
    }
    fn letters_reported(&self) -> usize {
        self.reported.load(Relaxed)
    }
    fn pieces(&self) -> Vec<LoroValue> {
        let list = self.text.get_richtext_value().into_list().unwrap();
        list.unwrap()
    }
    fn span_of(piece: LoroValue) -> Span {
        let shown = |(name, value): (&String, &LoroValue)| match value {
            LoroValue::Null => None,
            LoroValue::String(value) => Some((name.clone(), value.to_string())),
            _ => Some((name.clone(), String::new())),
        };
        let piece = piece.into_map().unwrap();
        let marks = piece.get("attributes").and_then(LoroValue::as_map);
        let marks = marks.into_iter().flat_map(|marks| marks.iter());
        Span {
            text: piece["insert"].as_string().unwrap().to_string(),
            marks: marks.filter_map(shown).collect(),
        }
    }
}
