// SPDX-License-Identifier: Apache-2.0
//! An editing history in which each edit is a step that can be undone.
use loro::{ExportMode, LoroDoc, LoroText, UndoManager};
use workloads::data::{digest, writer_id};
use workloads::figures::Figures;
use workloads::meters::timed;
use workloads::text::{parse, Edit};

const KEPT_STEPS: usize = 100;

struct Editor {
    doc: LoroDoc,
    text: LoroText,
    history: UndoManager,
}

impl Editor {
    fn after(edits: &[Edit]) -> Self {
        let doc = LoroDoc::new();
        doc.set_peer_id(writer_id(0)).unwrap();
        let text = doc.get_text("t");
        let mut history = UndoManager::new(&doc);
        history.set_max_undo_steps(KEPT_STEPS);
        history.set_merge_interval(0);
        let editor = Editor { doc, text, history };
        edits.iter().for_each(|edit| editor.record(edit));
        editor
    }

    fn record(&self, edit: &Edit) {
        if edit.erased != 0 {
            self.text.delete(edit.at, edit.erased).unwrap();
        }
        if !edit.inserted.is_empty() {
            self.text.insert(edit.at, edit.inserted).unwrap();
        }
        self.doc.commit();
    }

    fn undo(&mut self) {
        assert!(self.history.undo().unwrap());
    }

    fn digest(&self) -> u64 {
        digest(self.text.to_string().as_bytes(), "")
    }
}

fn record_and_undo(edits: &[Edit], figures: &mut Figures) {
    let (ns, mut editor) = timed(|| Editor::after(edits));
    figures.add("record", ns / 1e3 / edits.len() as f64);
    figures.add_digest("check-text", editor.digest());
    let mut total_ns = 0.0;
    for _ in 0..KEPT_STEPS {
        let (ns, ()) = timed(|| editor.undo());
        figures.add("undo-median", ns / 1e3);
        total_ns += ns;
    }
    figures.add("undo", total_ns / 1e3 / KEPT_STEPS as f64);
    figures.add_digest("check-undone", editor.digest());
}

fn erase_all_and_undo(edits: &[Edit], figures: &mut Figures) {
    let mut editor = Editor::after(edits);
    editor.record(&Edit {
        at: 0,
        erased: editor.text.len_unicode(),
        inserted: "",
    });
    let before = editor.doc.oplog_vv();
    let (ns, ()) = timed(|| editor.undo());
    figures.add("restore", ns / 1e6);
    let delta = editor.doc.export(ExportMode::updates(&before)).unwrap();
    figures.add("restore-delta", delta.len() as f64);
    figures.add_digest("check-restored", editor.digest());
}

/// The arguments are: undo FILE. Restoring the whole text is timed in ms, and the rest in µs.
pub fn run(arguments: &[String]) {
    let file = std::fs::read(&arguments[1]).unwrap();
    let edits = parse(&file);
    let mut figures = Figures::default();
    record_and_undo(&edits, &mut figures);
    erase_all_and_undo(&edits, &mut figures);
    figures.print();
}
