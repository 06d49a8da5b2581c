// SPDX-License-Identifier: Apache-2.0
// The files of the tool: any bytes as a capture and as a backup, also under a digest that fits.
#include <crdt/or_set.hpp>
#include <extras/detail/tools/backup_file.hpp>
#include <extras/detail/tools/datagram_printer.hpp>

#include "target.hpp"

#include <algorithm>
#include <sstream>
#include <stdexcept>
#include <string>
#include <vector>

namespace backup_target {

namespace {

namespace storage = joinery::storage;
namespace wire = joinery::wire;
using joinery::extras::detail::backup_file;

void read_backup(fuzz::view in) {
    std::vector<storage::stored_record> records;
    bool right = true;
    fuzz::bounded(in.size(), 128, "memory of a backup", [&] {
        try {
            records = backup_file::decode(in);
        } catch (const std::runtime_error&) {
            right = false;
        }
    });
    if (!right) return;
    fuzz::require(std::ranges::equal(backup_file::encode(records), in), "one encoding");
    for (const auto& each : records) fuzz::require(storage::is_record_name(each.name), "a name");
}

void print_capture(fuzz::view in) {
    namespace detail = joinery::extras::detail;
    std::ostringstream out;
    detail::datagram_printer<joinery::crdt::or_set<std::string>> printer{out};
    printer.secret.resize(32);
    printer.print(detail::capture_file(in));
    detail::for_each_character(out.str(), [](std::string_view each) {
        fuzz::require(each == "\n" || !wire::is_control(each), "only text for a terminal");
    });
}

} // namespace

void run(const std::uint8_t* data, std::size_t size) {
    const fuzz::view in = std::as_bytes(std::span(data, size));
    read_backup(in);
    print_capture(in);
    wire::writer w;
    w.raw(std::as_bytes(std::span(backup_file::magic)));
    w.raw(in);
    wire::content_digest(w.bytes()).write(w);
    read_backup(w.bytes());
}

const fuzz::target target("backup", run);

} // namespace backup_target
