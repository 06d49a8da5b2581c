// SPDX-License-Identifier: Apache-2.0
//! The crate diamond-types.
use diamond_types::list::encoding::{ENCODE_FULL, ENCODE_PATCH};
use diamond_types::list::ListCRDT;
use workloads::text::{run, Editor};

struct Document {
    list: ListCRDT,
    agent: u32,
    makes_deltas: bool,
}

impl Document {
    fn of(mut list: ListCRDT, writer: u64, makes_deltas: bool) -> Self {
        let agent = list.get_or_create_agent_id(&format!("{:08x}", writer as u32));
        Document {
            list,
            agent,
            makes_deltas,
        }
    }

    fn edit(&mut self, change: impl FnOnce(&mut ListCRDT, u32) -> usize) -> Vec<u8> {
        if !self.makes_deltas {
            change(&mut self.list, self.agent);
            return Vec::new();
        }
        let before = self.list.oplog.local_version();
        change(&mut self.list, self.agent);
        self.list.oplog.encode_from(ENCODE_PATCH, &before)
    }
}

impl Editor for Document {
    fn new(writer: u64, makes_deltas: bool) -> Self {
        Document::of(ListCRDT::new(), writer, makes_deltas)
    }
    fn insert(&mut self, at: usize, text: &str) -> Vec<u8> {
        self.edit(|list, agent| list.insert(agent, at, text))
    }
    fn erase(&mut self, at: usize, count: usize) -> Vec<u8> {
        self.edit(|list, agent| list.delete_without_content(agent, at..at + count))
    }
    fn apply(&mut self, delta: &[u8]) {
        self.list.merge_data_and_ff(delta).unwrap();
    }
    fn save(&self) -> Vec<u8> {
        self.list.oplog.encode(ENCODE_FULL)
    }
    fn load(bytes: &[u8], writer: u64) -> Self {
        Document::of(ListCRDT::load_from(bytes).unwrap(), writer, false)
    }
    fn text(&self) -> String {
        self.list.branch.content().to_string()
    }
}

fn main() {
    run::<Document>(&workloads::arguments());
}
