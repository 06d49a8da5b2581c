// SPDX-License-Identifier: Apache-2.0
//! The work that each peer does. The folders beside this crate have the same in C++.
pub mod collection;
pub mod data;
pub mod editor;
pub mod encoding;
pub mod figures;
pub mod meters;
pub mod rich_text;
pub mod scene;
pub mod text;
pub mod with_crdts;

/// The words of the command line, without the program.
pub fn arguments() -> Vec<String> {
    std::env::args().skip(1).collect()
}
