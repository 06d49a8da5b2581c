// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../../stream/live_step.hpp"
#include "../../../../wire/hash.hpp"
#include "../../../../wire/reader.hpp"
#include "../../../../wire/writer.hpp"
#include "file_transaction.hpp"

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

namespace joinery::extras::detail {

/// The commit record of a live job's slot: its key, and the committed length of each file.
struct live_end {
    stream::sink_key key;
    std::map<std::string, std::uint64_t> sizes;

    /// The whole file `keys`. Its first byte tells it from that of a finite job.
    std::vector<std::byte> encode() const {
        wire::writer body;
        body.u8(2);
        body.varint(key.size());
        body.raw(key);
        for (const auto& [name, size] : sizes) {
            body.varint(name.size());
            body.raw(std::as_bytes(std::span(name)));
            body.varint(size);
        }
        wire::writer all;
        wire::content_digest(body.bytes()).write(all);
        all.raw(body.bytes());
        return all.take();
    }
    /// Nothing for other bytes, such as the keys of a finite job.
    static std::optional<live_end> decode(std::span<const std::byte> bytes) {
        wire::reader r(bytes);
        wire::digest checksum;
        checksum.read(r);
        if (r.u8() != 2 || !r.ok() || wire::content_digest(bytes.subspan(16)) != checksum)
            return std::nullopt;
        const auto piece = [&] { return r.raw(r.length()); };
        live_end end;
        const auto key = piece();
        end.key.assign(key.begin(), key.end());
        while (r.ok() && r.left() != 0) {
            const auto text = piece();
            const std::string_view name(reinterpret_cast<const char*>(text.data()), text.size());
            const bool is_table =
                name.ends_with(".csv") && is_table_name(name.substr(0, name.size() - 4));
            if (name != "lines" && !is_table) return std::nullopt;
            end.sizes[std::string(name)] = r.varint();
        }
        if (!r.ok()) return std::nullopt;
        return end;
    }

    friend bool operator==(const live_end&, const live_end&) = default;
};

} // namespace joinery::extras::detail
