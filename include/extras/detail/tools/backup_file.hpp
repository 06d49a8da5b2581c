// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../storage/records.hpp"
#include "../../../wire/hash.hpp"
#include "../../../wire/limits.hpp"
#include "../../../wire/reader.hpp"
#include "../../../wire/writer.hpp"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <set>
#include <span>
#include <stdexcept>
#include <string>
#include <string_view>
#include <vector>

namespace joinery::extras::detail {

/// Records in one file: the magic, the version, a count, each name and its bytes behind their
/// lengths, and the content digest of all that.
struct backup_file {
    static constexpr std::string_view magic = "JOINERY-BACKUP\n";
    static constexpr std::uint8_t version = 1;
    static constexpr std::size_t max_records = 1'024;

    static bool begins(std::span<const std::byte> bytes) {
        const auto first = std::as_bytes(std::span(magic)).first(magic.size() - 1);
        return bytes.size() >= first.size() && std::ranges::equal(bytes.first(first.size()), first);
    }

    static std::vector<std::byte> encode(const std::vector<storage::stored_record>& records) {
        wire::writer w;
        w.raw(std::as_bytes(std::span(magic)));
        w.u8(version);
        w.varint(records.size());
        for (const auto& each : records) {
            w.varint(each.name.size());
            w.raw(std::as_bytes(std::span(each.name)));
            w.varint(each.bytes.size());
            w.raw(each.bytes);
        }
        wire::content_digest(w.bytes()).write(w);
        return w.take();
    }

    /// Throws std::runtime_error with what is wrong.
    static std::vector<storage::stored_record> decode(std::span<const std::byte> bytes) {
        wire::limits allowed;
        allowed.max_bytes = allowed.max_items = bytes.size();
        wire::reader r(checked(bytes), allowed);
        const bool has_magic =
            std::ranges::equal(r.raw(magic.size()), std::as_bytes(std::span(magic)));
        if (r.u8() != version) throw std::runtime_error("a backup of a later release");
        const std::uint64_t count = r.varint();
        std::vector<storage::stored_record> all;
        std::set<std::string> names;
        while (r.ok() && all.size() < std::min<std::uint64_t>(count, max_records)) {
            const auto text = r.raw(r.length());
            const auto content = r.raw(r.length());
            const std::string name(reinterpret_cast<const char*>(text.data()), text.size());
            if (!storage::is_record_name(name) || !names.insert(name).second) break;
            all.push_back({name, {content.begin(), content.end()}});
        }
        if (!has_magic || !r.ok() || r.left() != 0 || all.size() != count)
            throw std::runtime_error("the backup is malformed");
        return all;
    }

private:
    /// The bytes before the digest.
    static std::span<const std::byte> checked(std::span<const std::byte> bytes) {
        constexpr std::size_t digest_bytes = 16;
        if (!begins(bytes)) throw std::runtime_error("not a backup");
        if (bytes.size() > magic.size() + digest_bytes) {
            wire::reader r(bytes.last(digest_bytes));
            wire::digest checksum;
            checksum.read(r);
            const auto body = bytes.first(bytes.size() - digest_bytes);
            if (wire::content_digest(body) == checksum) return body;
        }
        throw std::runtime_error("the backup is damaged or incomplete");
    }
};

} // namespace joinery::extras::detail
