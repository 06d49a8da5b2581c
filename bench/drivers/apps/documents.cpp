// SPDX-License-Identifier: Apache-2.0
// The workloads of documents. They share this file so that their state's code is compiled once.
#include "editor.hpp"
#include "opening.hpp"
#include "syncs.hpp"

namespace joinery::bench::driver {
namespace {

const registration keystrokes("keystrokes", editor::keystrokes);
const registration text_watch("text-watch", editor::with_text_watch);
const registration row_watch("row-watch", editor::with_row_watch);
const registration paste("paste", editor::paste);
const registration first_sync("first-sync", syncs::first_sync);
const registration copy_in_parts("copy-in-parts", syncs::copy_in_parts);
const registration few_changes("few-changes", syncs::few_changes);
const registration opening("opening", open_stored);

} // namespace
} // namespace joinery::bench::driver
