// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../storage/detail/shared/log_frame.hpp"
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

    /// The encoded value of the first frame. Precondition: that frame is whole.
    static std::string_view body_of(std::span<const std::byte> added) {
        std::string_view frame = text_view(added);
        if (frame.starts_with(storage::encoded_marker))
            frame.remove_prefix(storage::encoded_marker.size());
        return frame.substr(head, size_at(frame, 0) - head - tail);
    }
    /// Whether a stored record has whole frames, and each of them the key of this encoded value.
    static bool has_only_key_of(const codec& how, std::span<const std::byte> stored,
                                std::string_view value) {
        const std::string_view all = text_view(stored);
        if (!all.starts_with(storage::encoded_marker)) return false;
        bool has_frame = false;
        for (std::size_t at = storage::encoded_marker.size(); at < all.size();) {
            const std::size_t size = size_at(all, at);
            if (size > 0 && has_digest(all, at - link_size_at(at), at + size)) {
                if (!how.has_same_key(all.substr(at + head, size - head - tail), value))
                    return false;
                has_frame = true;
            }
            at += std::max<std::size_t>(size, 1);
        }
        return has_frame;
    }
    /// Encodes a record anew, so that it stays damaged or torn. The first frame has what was
    /// readable. The second has the undecoded bytes, and a wrong digest or none.
    static std::vector<std::byte> with_undecoded(const codec& how,
                                                 const storage::stored_record& record) {
        record_frames frames;
        std::vector<std::byte> all = frames.add(how, record.name, record.bytes);
        const std::vector<std::byte> former = frames.add(how, record.name, record.undecoded);
        all.insert(all.end(), former.begin(), former.end() - tail);
        if (record.is_damaged) all.resize(all.size() + tail, std::byte{0xff});
        return all;
    }

    /// Decodes in place. Throws storage::store_failure.
    void read(const codec& how, storage::stored_record& record) try {
        const std::string_view all = text_view(record.bytes);
        if (!has_marker(all)) {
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
            append_decoded(how, record.name, link, all.substr(at, end - at), plain);
            is_stale = is_stale || !how.is_current(body);
            link = all.substr(end - tail, tail);
            at = end;
        } while (at < all.size());
        const auto torn = byte_view(all.substr(at));
        record.undecoded.assign(torn.begin(), torn.end());
        record.bytes = std::move(plain);
    } catch (const storage::store_error& wrong) {
        throw failure(record, wrong);
    }

    /// Whether damage has hit the marker, so that read() would take the frames for plain bytes.
    static bool has_lost_marker(const storage::stored_record& record) {
        const std::string_view all = text_view(record.bytes);
        if (has_marker(all) || begins_as_plain_log(record.bytes)) return false;
        const bool is_zeroed = has_zeros_for_marker(all);
        for (std::size_t at = storage::encoded_marker.size(); at < all.size(); ++at) {
            const std::size_t size = size_at(all, at);
            if (size > 0 && (is_zeroed || at + size == all.size())) return true;
        }
        return false;
    }
    /// For a record that read() cannot take: decodes in place each frame whose digest holds, with
    /// zeros for the other bytes. False, without a change, if the record is not damaged, or shows
    /// no trace of a frame and is not `known` to be encoded.
    /// Throws storage::store_failure if such a frame does not decode, as under a wrong key.
    static bool salvage(const codec& how, storage::stored_record& record, bool known = false) try {
        const std::string_view stored = text_view(record.bytes);
        const std::size_t first = storage::encoded_marker.size();
        bool is_encoded = known || has_marker(stored) || has_zeros_for_marker(stored);
        bool has_gap = stored.size() <= first || !stored.starts_with(storage::encoded_marker);
        // The first frame follows the right marker, whatever has become of the stored one.
        const std::string mended = std::string(stored).replace(0, first, storage::encoded_marker);
        const std::string_view all = mended;
        std::vector<std::byte> plain;
        for (std::size_t at = first; at < all.size();) {
            const std::size_t link_size = link_size_at(at);
            const std::size_t size = size_at(all, at);
            if (size > 0 && has_digest(all, at - link_size, at + size)) {
                const std::string_view previous = all.substr(at - link_size, link_size);
                append_decoded(how, record.name, previous, all.substr(at, size), plain);
                is_encoded = true;
                at += size;
            } else { // a size has its own check, so a damaged frame is passed over as a whole
                const std::size_t lost = std::clamp<std::size_t>(size, 1, all.size() - at);
                plain.resize(plain.size() + lost);
                has_gap = true;
                at += lost;
            }
        }
        if (!is_encoded || !has_gap) return false;
        record.is_damaged = true;
        record.undecoded = std::exchange(record.bytes, std::move(plain));
        return true;
    } catch (const storage::store_error& wrong) {
        throw failure(record, wrong);
    }

private:
    static constexpr std::size_t head = 12, tail = 16, sector = 512;

    static storage::store_failure failure(const storage::stored_record& record,
                                          const storage::store_error& wrong) {
        return storage::store_failure("the record " + record.name + ": " + wrong.what());
    }
    /// Half of it is enough, so that a flipped bit in it counts as damage.
    static bool has_marker(std::string_view all) {
        const std::string_view marker = storage::encoded_marker;
        return all.size() >= marker.size() &&
               (all.substr(0, 4) == marker.substr(0, 4) || all.substr(4, 4) == marker.substr(4));
    }
    /// As the record of a document and the catalogue of a set do. Any writer can put bytes that
    /// look like frames into the rest of those.
    static bool begins_as_plain_log(std::span<const std::byte> bytes) {
        constexpr std::uint64_t of_document = 1, of_catalogue = 2; // their first links
        const auto first = storage::detail::log_frame::at(bytes, 0);
        return first && (first->follows(of_document) || first->follows(of_catalogue));
    }
    static std::size_t link_size_at(std::size_t at) {
        return at < tail ? storage::encoded_marker.size() : tail;
    }
    static bool has_zeros_for_marker(std::string_view all) {
        return all.find_first_not_of('\0') >= storage::encoded_marker.size();
    }
    static void append_decoded(const codec& how, const std::string& name, std::string_view previous,
                               std::string_view frame, std::vector<std::byte>& to) {
        const std::string text = how.decode(('r' + name + '/').append(previous),
                                            frame.substr(head, frame.size() - head - tail));
        to.insert(to.end(), byte_view(text).begin(), byte_view(text).end());
    }
    /// Whether the frame that ends at `end`, and whose link begins at `from`, is whole.
    static bool has_digest(std::string_view all, std::size_t from, std::size_t end) {
        return end <= all.size() &&
               digest_of(all.substr(from, end - tail - from)) == all.substr(end - tail, tail);
    }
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
        if (size > 0 && has_digest(all, from, end)) return end;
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
