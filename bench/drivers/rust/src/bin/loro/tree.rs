// SPDX-License-Identifier: Apache-2.0
//! A board whose cards move, and an outline that is erased. Times are in µs.
use crate::document::Document;
use loro::{ExportMode, LoroDoc, LoroTree, TreeID, TreeParentId};
use std::{collections::HashMap, hint::black_box, ops::Range};
use workloads::data::{mix, writer_id};
use workloads::figures::{mean_size, Figures};
use workloads::meters::timed;

const COLUMNS: usize = 5;
const CARDS: usize = 1000;
const OUTLINE_NODES: usize = 10_000;

/// A card goes just before or after another one. Cards are numbered behind the columns.
struct Move {
    card: usize,
    neighbour: usize,
    is_after: bool,
}

impl Move {
    fn numbered(number: usize) -> Self {
        let random = |nth: usize| mix((3 * number + nth) as u64) as usize;
        let card = random(0) % CARDS;
        let distance = 1 + random(1) % (CARDS - 1);
        Move {
            card: COLUMNS + card,
            neighbour: COLUMNS + (card + distance) % CARDS,
            is_after: random(2) % 2 == 0,
        }
    }
}

struct Tree {
    document: Document,
    tree: LoroTree,
    nodes: Vec<TreeID>,
}

impl Tree {
    fn of(doc: LoroDoc, writer: u64, nodes: Vec<TreeID>) -> Self {
        let tree = doc.get_tree("t");
        tree.enable_fractional_index(0); // without jitter, positions are shortest
        Tree {
            document: Document::of(doc, writer),
            tree,
            nodes,
        }
    }

    /// Each node goes behind the children of its parent.
    fn with_parents(count: usize, parent_of: impl Fn(usize) -> Option<usize>) -> Self {
        let mut made = Tree::of(LoroDoc::new(), writer_id(0), Vec::new());
        for node in 0..count {
            let parent = parent_of(node).map(|number| made.nodes[number]);
            made.nodes.push(made.tree.create(parent).unwrap());
        }
        made.document.doc.commit();
        made
    }

    fn board() -> Self {
        Tree::with_parents(COLUMNS + CARDS, |node| {
            (node >= COLUMNS).then_some(node % COLUMNS)
        })
    }

    fn outline() -> Self {
        Tree::with_parents(OUTLINE_NODES, |node| {
            (node > 0).then(|| mix(node as u64) as usize % node)
        })
    }

    /// It has been read, so that no work of loading is left.
    fn replica(&self) -> Self {
        let doc = LoroDoc::from_snapshot(&self.document.snapshot()).unwrap();
        let replica = Tree::of(doc, writer_id(2), self.nodes.clone());
        assert!(replica.board_digest() == self.board_digest());
        replica
    }

    fn move_card(&self, what: &Move) {
        let (card, neighbour) = (self.nodes[what.card], self.nodes[what.neighbour]);
        if what.is_after {
            self.tree.mov_after(card, neighbour).unwrap();
        } else {
            self.tree.mov_before(card, neighbour).unwrap();
        }
    }

    fn play(&self, numbers: Range<usize>) {
        for number in numbers {
            self.move_card(&Move::numbered(number));
            self.document.doc.commit();
        }
    }

    fn column_of(&self, card: usize) -> TreeParentId {
        self.tree.parent(self.nodes[card]).unwrap()
    }

    /// Of the columns and their cards, in order.
    fn board_digest(&self) -> u64 {
        let numbers: HashMap<TreeID, u64> = self.nodes.iter().copied().zip(0..).collect();
        let mut digest = 0;
        for column in self.tree.roots() {
            digest = mix(digest ^ numbers[&column]);
            for card in self.tree.children(column).unwrap_or_default() {
                digest = mix(digest ^ numbers[&card]);
            }
        }
        digest
    }

    /// Without history, the smaller of Loro's two formats counts.
    fn add_sizes(&self, figures: &mut Figures, whole: &'static str, trimmed: &'static str) {
        let doc = &self.document.doc;
        let size = |mode| doc.export(mode).unwrap().len() as f64;
        let now = doc.oplog_frontiers();
        figures.add(whole, size(ExportMode::Snapshot));
        let shallow = size(ExportMode::shallow_snapshot(&now));
        figures.add(trimmed, shallow.min(size(ExportMode::state_only(None))));
    }
}

/// The time to import one delta and then read what it has moved.
fn receive(moves: &[Move], deltas: &[Vec<u8>], expected: u64, read: impl Fn(&Tree, usize)) -> f64 {
    let receiver = Tree::board().replica();
    let (ns, ()) = timed(|| {
        for (what, delta) in moves.iter().zip(deltas) {
            // A card that is in its place already makes no delta.
            if !delta.is_empty() {
                receiver.document.doc.import(delta).unwrap();
            }
            read(&receiver, what.card);
        }
    });
    assert!(receiver.board_digest() == expected);
    ns / 1e3 / moves.len() as f64
}

/// The arguments are: moves COUNT.
pub fn time_moves(arguments: &[String]) {
    let count = arguments[1].parse().unwrap();
    let moves: Vec<Move> = (0..count).map(Move::numbered).collect();
    let mut figures = Figures::default();
    let mut sender = Tree::board();
    let mut deltas = Vec::with_capacity(count);
    let (ns, ()) = timed(|| {
        for what in &moves {
            sender.move_card(what);
            deltas.push(sender.document.commit_and_encode());
        }
    });
    figures.add("move", ns / 1e3 / count as f64);
    figures.add("delta", mean_size(&deltas));
    let digest = sender.board_digest();
    figures.add_digest("check-board", digest);

    let read_parent = |board: &Tree, card| {
        black_box(board.column_of(card));
    };
    let read_column = |board: &Tree, card| {
        black_box(board.tree.children(board.column_of(card)));
    };
    figures.add("apply", receive(&moves, &deltas, digest, |_, _| ()));
    figures.add("parent", receive(&moves, &deltas, digest, read_parent));
    figures.add("column", receive(&moves, &deltas, digest, read_column));
    figures.print();
}

pub fn measure_sizes() {
    let mut figures = Figures::default();
    let board = Tree::board();
    board.add_sizes(&mut figures, "new", "new-trimmed");
    board.play(0..100_000);
    board.add_sizes(&mut figures, "used", "used-trimmed");
    board.play(100_000..1_000_000);
    board.add_sizes(&mut figures, "old", "old-trimmed");
    figures.add_digest("check-board", board.board_digest());

    let outline = Tree::outline();
    outline.tree.delete(outline.nodes[0]).unwrap();
    outline.document.doc.commit();
    outline.add_sizes(&mut figures, "erased", "erased-trimmed");
    figures.print();
}
