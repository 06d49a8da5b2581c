// SPDX-License-Identifier: Apache-2.0
//! The life of a set or a map, step by step.
use crate::data::{mix, writer_id, Key};
use crate::figures::{mean_size, Figures};
use crate::meters::{counted, heap_bytes, timed};
use crate::scene::{Operation, Scene};

pub trait Replica: Sized {
    type Key: Key;

    fn new(writer: u64) -> Self;
    /// Writes these entries in any way that is quick. It is not timed.
    fn fill(&mut self, operations: &[Operation<Self::Key>]);
    /// Makes one local change, and returns its bytes for the others.
    fn update(&mut self, operation: &Operation<Self::Key>) -> Vec<u8>;
    fn apply(&mut self, delta: &[u8]);
    /// Takes all that the other has, which is not used afterwards.
    fn merge(&mut self, other: &mut Self);
    fn save(&self) -> Vec<u8>;
    fn load(bytes: &[u8], writer: u64) -> Self;
    fn contains(&self, key: &Self::Key) -> bool;
    fn digest(&self) -> u64;
}

/// Each writer fills its own keys. Even and odd writers are joined, and then both halves.
fn fill_and_join<R: Replica>(scene: &Scene, figures: &mut Figures) -> R {
    let mut halves = [R::new(writer_id(0)), R::new(writer_id(1))];
    let mut sizes = [0, 0];
    for writer in 0..scene.writers {
        let half = (writer % 2) as usize;
        let operations = scene.filling(writer);
        sizes[half] += operations.len();
        if writer < 2 {
            halves[half].fill(&operations);
        } else {
            let mut own = R::new(writer_id(writer));
            own.fill(&operations);
            halves[half].merge(&mut own);
        }
    }
    let [mut even, mut odd] = halves;
    let probe = scene.key(0);
    let (ns, ()) = timed(|| {
        even.merge(&mut odd);
        assert!(even.contains(&probe));
    });
    figures.add("disjoint", ns / sizes[1] as f64);
    even
}

/// A load includes one lookup and one delta, because some peers put off work until then.
fn save_and_load<R: Replica>(scene: &Scene, sender: &mut R, figures: &mut Figures) -> R {
    let entries = scene.entries as f64;
    let (ns, saved) = timed(|| sender.save());
    figures.add("save", ns / entries);
    figures.add("saved", saved.len() as f64 / entries);

    let probe = scene.key(0);
    let first_delta = sender.update(&scene.change(0));
    let heap_before = heap_bytes();
    let (ns, receiver) = timed(|| {
        let mut loaded = R::load(&saved, writer_id(1));
        assert!(loaded.contains(&probe));
        loaded.apply(&first_delta);
        loaded
    });
    let memory = heap_bytes() - heap_before;
    figures.add("load", ns / entries);
    figures.add("memory", memory / entries);
    receiver
}

fn update_and_apply<R: Replica>(
    scene: &Scene,
    sender: &mut R,
    receiver: &mut R,
    figures: &mut Figures,
) {
    let operations: Vec<_> = (1..=scene.updates())
        .map(|number| scene.change(number))
        .collect();
    let mut deltas = Vec::with_capacity(operations.len());
    let update_ns = counted(|| deltas.extend(operations.iter().map(|each| sender.update(each))));
    let apply_ns = counted(|| deltas.iter().for_each(|delta| receiver.apply(delta)));
    let count = operations.len() as f64;
    figures.add("update", update_ns / count);
    figures.add("apply", apply_ns / count);
    figures.add("delta", mean_size(&deltas));
}

fn read_and_scan<R: Replica>(scene: &Scene, replica: &R, figures: &mut Figures) {
    let keys: Vec<_> = (0..scene.updates())
        .map(|nth| scene.key(mix(nth) % scene.keys()))
        .collect();
    let (ns, found) = timed(|| keys.iter().filter(|key| replica.contains(key)).count());
    figures.add("read", ns / keys.len() as f64);
    figures.add("check-found", found as f64);

    let (ns, digest) = timed(|| replica.digest());
    figures.add("scan", ns / scene.entries as f64);
    figures.add_digest("check-applied", digest);
}

/// Each side changes 0.5 % that the other does not hear of.
fn diverge_and_merge<R: Replica>(
    scene: &Scene,
    ours: &mut R,
    theirs: &mut R,
    figures: &mut Figures,
) {
    let first = scene.updates() + 1;
    let count = scene.entries / 200;
    for number in first..first + count {
        ours.update(&scene.change(number));
        theirs.update(&scene.change(number + count));
    }
    let (ns, ()) = timed(|| ours.merge(theirs));
    figures.add("near", ns / scene.entries as f64);
    figures.add_digest("check-merged", ours.digest());
}

pub fn run<R: Replica>(arguments: &[String]) {
    let scene = Scene::of(arguments);
    let mut figures = Figures::default();
    for _ in 0..scene.repeats {
        let mut sender: R = fill_and_join(&scene, &mut figures);
        let mut receiver = save_and_load(&scene, &mut sender, &mut figures);
        update_and_apply(&scene, &mut sender, &mut receiver, &mut figures);
        read_and_scan(&scene, &receiver, &mut figures);
        diverge_and_merge(&scene, &mut sender, &mut receiver, &mut figures);
    }
    figures.print();
}
