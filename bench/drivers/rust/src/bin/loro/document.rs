// SPDX-License-Identifier: Apache-2.0
//! A document that hands over the bytes of a commit.
use loro::{ExportMode, LoroDoc, Subscription};
use std::sync::{Arc, Mutex};

pub struct Document {
    pub doc: LoroDoc,
    last_update: Arc<Mutex<Vec<u8>>>,
    subscription: Option<Subscription>,
}

impl Document {
    pub fn of(doc: LoroDoc, writer: u64) -> Self {
        doc.set_peer_id(writer).unwrap();
        Document {
            doc,
            last_update: Arc::default(),
            subscription: None,
        }
    }

    /// It subscribes only now, so that earlier commits encode nothing.
    pub fn commit_and_encode(&mut self) -> Vec<u8> {
        if self.subscription.is_none() {
            let last_update = self.last_update.clone();
            self.subscription = Some(self.doc.subscribe_local_update(Box::new(move |bytes| {
                *last_update.lock().unwrap() = bytes.clone();
                true
            })));
        }
        self.doc.commit();
        std::mem::take(&mut *self.last_update.lock().unwrap())
    }

    pub fn snapshot(&self) -> Vec<u8> {
        self.doc.export(ExportMode::Snapshot).unwrap()
    }
}
