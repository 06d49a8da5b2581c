// SPDX-License-Identifier: Apache-2.0
// The file of a replica's backup: any bytes, and any bytes under a digest that fits.
#include <extras/detail/tools/backup_file.hpp>

#include "target.hpp"

#include <algorithm>
#include <stdexcept>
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

} // namespace

void run(const std::uint8_t* data, std::size_t size) {
    const fuzz::view in = std::as_bytes(std::span(data, size));
    read_backup(in);
    wire::writer w;
    w.raw(std::as_bytes(std::span(backup_file::magic)));
    w.raw(in);
    wire::content_digest(w.bytes()).write(w);
    read_backup(w.bytes());
}

const fuzz::target target("backup", run);

} // namespace backup_target
