// SPDX-License-Identifier: Apache-2.0
// The workloads of sets of documents. They share this file so that the set is compiled once.
#include "cursors.hpp"
#include "on_files.hpp"
#include "transfers.hpp"
#include "typing.hpp"

namespace joinery::bench::driver {
namespace {

const registration folders("folders", sets::print_folders);
const registration upload("upload", sets::upload);
const registration download("download", sets::download);
const registration reconnects("reconnects", sets::reconnects);
const registration large_set("large-set", sets::large_set);
const registration typing("typing", sets::typing);
const registration long_session("long-session", sets::long_session);
const registration typing_during_download("typing-during-download", sets::typing_during_download);
const registration cursors("cursors", sets::cursors);
const registration memory("memory", sets::memory);
const registration on_files("on-files", sets::on_files);

} // namespace
} // namespace joinery::bench::driver
