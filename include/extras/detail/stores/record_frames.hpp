// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../storage/records.hpp"
#include "../../../storage/store_failure.hpp"
#include "../../../wire/hash.hpp"
#include "../../codec.hpp"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <span>
#include <stdexcept>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace joinery::extras::detail {

/// A record as a marker and a frame for each write: the size, its check, the encoded bytes, and the
/// digest of all that and the link. The link is what precedes a frame: the marker or a digest.
///
/// Invariant  a frame opens only in its record and behind its link. The first is never torn.
struct record_frames {
    std::string link{storage::encoded_marker};
    bool is_torn = false;
    bool is_stale = false; ///< plain, or with a key that is not the first

    /// The bytes to append, or for the first frame the whole record.
    std::vector<std::byte> add(const codec& how, const std::string& name,
                               std::span<const std::byte> bytes) {
        const std::string body = how.encode('r' + name + '/' + link, text_view(bytes));
        wire::writer w;
        w.raw(byte_view(link));
        w.fixed64(body.size());
        w.fixed32(check_of(body.size()));
        w.raw(byte_view(body));
        const auto frame = w.bytes().subspan(link == storage::encoded_marker ? 0 : link.size());
        std::vector<std::byte> made(frame.begin(), frame.end());
        link = digest_of(text_view(w.bytes()));
        made.insert(made.end(), byte_view(link).begin(), byte_view(link).end());
        return made;
    }

    /// Decodes in place. Throws storage::store_failure.
    void read(const codec& how, storage::stored_record& record) try {
        const std::string_view all = text_view(record.bytes);
        // Half of the marker is enough, so that a flipped bit in it counts as damage.
        if (all.size() < 8 ||
            (all.compare(0, 4, link, 0, 4) != 0 && all.compare(4, 4, link, 4, 4) != 0)) {
            if (how.keys) how.keys->open({}, {});
            is_stale = true;
            return;
        }
        std::vector<std::byte> plain;
        std::size_t at = link.size();
        do {
            const std::size_t end = end_of(all, at);
            if (is_torn) break;
            const std::string_view body = all.substr(at + head, end - at - head - tail);
            const std::string text = how.decode('r' + record.name + '/' + link, body);
            plain.insert(plain.end(), byte_view(text).begin(), byte_view(text).end());
            is_stale = is_stale || !how.is_current(body);
            link = all.substr(end - tail, tail);
            at = end;
        } while (at < all.size());
        record.bytes = std::move(plain);
    } catch (const storage::store_error& wrong) {
        throw storage::store_failure("the record " + record.name + ": " + wrong.what());
    }

private:
    static constexpr std::size_t head = 12, tail = 16, sector = 512;

    static std::uint32_t check_of(std::uint64_t size) {
        return static_cast<std::uint32_t>(wire::mix(~size));
    }
    static std::string digest_of(std::string_view bytes) {
        wire::writer w;
        wire::content_digest(byte_view(bytes)).write(w);
        return std::string(text_view(w.bytes()));
    }
    /// That of a frame at `at`; 0 if none begins there.
    static std::size_t size_at(std::string_view all, std::size_t at) {
        wire::reader r(byte_view(all.substr(at, head)));
        const std::uint64_t size = r.fixed64();
        if (r.fixed32() != check_of(size) || !r.ok()) return 0;
        return head + wire::as_size(std::min<std::uint64_t>(size, all.size())) + tail;
    }
    /// Whether the frame at `at` is the last, and has only zeros in one of its disk sectors.
    static bool is_last_with_hole(std::string_view all, std::size_t at) {
        if (const std::size_t size = size_at(all, at); size > 0 && at + size < all.size())
            return false;
        bool has_hole = false;
        for (std::size_t i = at; i < all.size(); ++i) {
            if (i > at && size_at(all, i) > 0) return false;
            if (i == at || i % sector == 0)
                has_hole |= all.substr(i, sector - i % sector).find_first_not_of('\0') == all.npos;
        }
        return has_hole;
    }
    /// Where the frame at `at` ends, unless it is torn.
    std::size_t end_of(std::string_view all, std::size_t at) {
        const std::size_t size = size_at(all, at), end = at + (std::max)(size, head);
        const std::size_t from = at - link.size();
        if (size > 0 && end <= all.size() &&
            digest_of(all.substr(from, end - tail - from)) == all.substr(end - tail, tail))
            return end;
        // After a power failure, zeros may stand for what was not written.
        const std::size_t written = all.find_last_not_of('\0') + 1;
        is_torn = from > 0 && (end > (all.size() - written >= 8 ? written : all.size()) ||
                               is_last_with_hole(all, at));
        if (is_torn) return at;
        throw storage::store_error(storage::store_error::cause::corrupt,
                                   "it is damaged from byte " + std::to_string(at) + " on");
    }
};

/// For a reader that changes nothing.
inline std::vector<storage::stored_record> decoded(std::vector<storage::stored_record> all,
                                                   const codec& how) try {
    for (auto& each : all)
        if (each.readable) record_frames().read(how, each);
    return all;
} catch (const storage::store_failure& wrong) {
    throw std::runtime_error(wrong.what()); // it lacks the path that a store_failure has
}

} // namespace joinery::extras::detail
