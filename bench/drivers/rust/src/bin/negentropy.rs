// SPDX-License-Identifier: Apache-2.0
//! The crate negentropy. The arguments are: reconcile ENTRIES DIFFERENCES [newest].
//! Each side has half of the differences, at random timestamps or as its newest entries.
use negentropy::{Id, Negentropy, NegentropyStorageVector};
use workloads::data::{mix, sum};
use workloads::figures::Figures;
use workloads::meters::timed;

const NO_FRAME_LIMIT: u64 = 0;

/// Its first eight bytes are the entry's id on Joinery's side.
fn id_of(number: u64) -> Id {
    let mut bytes = [0; 32];
    for (part, nth) in bytes.chunks_mut(8).zip(0..) {
        part.copy_from_slice(&mix(4 * number + nth).to_le_bytes());
    }
    Id::from_byte_array(bytes)
}

fn first_word(id: &Id) -> u64 {
    u64::from_le_bytes(id.as_bytes()[..8].try_into().unwrap())
}

fn session(sides: &[NegentropyStorageVector; 2], figures: &mut Figures) {
    let (mut have, mut need) = (Vec::new(), Vec::new());
    let (mut bytes, mut messages) = (0, 0);
    let (ns, ()) = timed(|| {
        let mut client = Negentropy::borrowed(&sides[0], NO_FRAME_LIMIT).unwrap();
        let mut server = Negentropy::borrowed(&sides[1], NO_FRAME_LIMIT).unwrap();
        let mut next = Some(client.initiate().unwrap());
        while let Some(question) = next {
            let answer = server.reconcile(&question).unwrap();
            bytes += question.len() + answer.len();
            messages += 2;
            next = client
                .reconcile_with_ids(&answer, &mut have, &mut need)
                .unwrap();
        }
    });
    figures.add("cpu", ns / 1e6);
    figures.add("bytes", bytes as f64);
    figures.add("messages", messages as f64);
    figures.add_digest("check-found", sum(have.iter().chain(&need).map(first_word)));
}

fn main() {
    let arguments = workloads::arguments();
    let entries: u64 = arguments[1].parse().unwrap();
    let differences: u64 = arguments[2].parse().unwrap();
    let are_newest = arguments.get(3).is_some_and(|word| word == "newest");

    let mut figures = Figures::default();
    let (ns, common) = timed(|| {
        let mut storage = NegentropyStorageVector::with_capacity(entries as usize);
        for number in 0..entries {
            storage.insert(number, id_of(number)).unwrap();
        }
        storage.seal().unwrap();
        storage
    });
    figures.add("build", ns / entries as f64);

    let mut sides = [common.clone(), common];
    sides.iter_mut().for_each(|side| side.unseal().unwrap());
    for nth in 0..differences {
        let timestamp = if are_newest {
            entries + nth
        } else {
            mix(nth) % entries
        };
        sides[(nth % 2) as usize]
            .insert(timestamp, id_of(entries + nth))
            .unwrap();
    }
    sides.iter_mut().for_each(|side| side.seal().unwrap());
    for _ in 0..3 {
        session(&sides, &mut figures);
    }
    figures.print();
}
