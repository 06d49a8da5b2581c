// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "messages.hpp"
#include "setup.hpp"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <list>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace joinery::gossip::detail::sets {

/// A message that has arrived, or several changes of one document.
struct received {
    message_kind kind = message_kind::close;
    std::string name = {};
    std::vector<sync_blob> parts = {};       ///< what follows the name, in each of the messages
    std::size_t size = 0;                    ///< of their bodies
    std::optional<std::uint32_t> probe = {}; ///< the token of the last one before the next message

    bytes_view rest() const { return parts.front().bytes; }
};

/// Cuts a link's bytes into messages, and keeps those until the link handles them.
///
/// State      the beginning of a message; the messages that wait.
/// Invariant  they have less than a window and one message (rule S15).
class link_input {
public:
    explicit link_input(const sync_sizes& sizes)
        : max_body_(wire::as_size(sizes.longest_message()) + server_hello::max_bytes),
          max_joined_(sizes.share(1)) {}

    /// Returns the token of the last credit among these bytes. Throws link_failure.
    std::optional<std::uint32_t> add(bytes_view bytes) {
        const bool continues = !begun_.empty();
        if (continues) begun_.insert(begun_.end(), bytes.begin(), bytes.end());
        const bytes_view all = continues ? bytes_view(begun_) : bytes;
        batch read;
        std::size_t used = 0;
        while (const std::size_t size = read_message(all.subspan(used), read)) used += size;
        if (!continues || used != 0)
            begun_ = std::vector<std::byte>(all.begin() + std::ptrdiff_t(used), all.end());
        return read.credit;
    }

    bool empty() const { return waiting_.empty(); }
    /// Precondition: !empty().
    received pop() {
        received first = std::move(waiting_.front());
        waiting_.pop_front();
        waiting_bytes_ -= first.size + first.parts.size() * message::overhead;
        return first;
    }
    void clear() noexcept {
        begun_ = std::vector<std::byte>();
        waiting_.clear();
    }

private:
    static constexpr std::size_t checksum_size = 4;

    /// What one call of add() has read.
    struct batch {
        std::optional<std::uint32_t> credit;
        std::map<std::string_view, received*> changes; ///< that later ones can join (rule S14)
    };

    /// Returns its size; 0 if the bytes end within it.
    std::size_t read_message(bytes_view bytes, batch& into) {
        constexpr std::size_t max_length_size = 5;
        wire::detail::brief_reader r(bytes);
        const std::uint64_t length = r.varint();
        if (!r.ok() && bytes.size() < max_length_size) return 0;
        expect(r.ok() && length != 0);
        if (length > max_body_)
            throw link_failure("a message is too long: the peer has larger sync_options, or is no "
                               "document_set");
        const std::size_t start = bytes.size() - r.left();
        if (!has_begun_ && r.left() != 0) check_first(static_cast<message_kind>(bytes[start]));
        if (r.left() < length + checksum_size) return 0;

        const bytes_view body = bytes.subspan(start, wire::as_size(length));
        const auto checksum = static_cast<std::uint32_t>(wire::content_hash64(body) + count_++);
        if (fixed_at<std::uint32_t>(body.data() + body.size()) != checksum)
            throw link_failure("bytes were lost or changed, or the peer is no document_set");
        keep(body, into);
        return start + body.size() + checksum_size;
    }
    /// Otherwise a stray byte would pass for a length, and the link would wait for the rest.
    void check_first(message_kind kind) {
        if (kind > message_kind::server_hello && kind != message_kind::close)
            throw link_failure("the first bytes are not those of a document_set");
        has_begun_ = true;
    }

    void keep(bytes_view body, batch& into) {
        const auto kind = static_cast<message_kind>(body.front());
        bytes_view rest = body.subspan(1);
        if (kind == message_kind::credit) {
            into.credit = decoded<std::uint32_t>(rest);
            return;
        }
        if (kind == message_kind::probe) {
            if (waiting_.empty()) waiting_.emplace_back(kind);
            waiting_.back().probe = decoded<std::uint32_t>(rest);
            return;
        }
        if (kind == message_kind::close) throw link_failure("the peer has ended the link");
        expect(waiting_bytes_ < max_window);
        const std::string_view name = has_name(kind) ? take_name(rest) : std::string_view();
        received& entry = entry_for(kind, name, body.size(), into);
        entry.parts.push_back({{rest.begin(), rest.end()}});
        entry.size += body.size();
        waiting_bytes_ += body.size() + message::overhead;
    }
    static std::string_view take_name(bytes_view& rest) {
        wire::detail::brief_reader r(rest);
        const std::uint64_t length = r.varint();
        expect(r.ok() && length <= r.left());
        const std::string_view name = text_of(rest.last(r.left()).first(wire::as_size(length)));
        expect(is_name(name));
        rest = rest.last(r.left() - name.size());
        return name;
    }
    received& entry_for(message_kind kind, std::string_view name, std::size_t size, batch& in) {
        if (kind == message_kind::change) {
            const auto earlier = in.changes.find(name);
            if (earlier != in.changes.end() && earlier->second->size + size <= max_joined_)
                return *earlier->second;
        } else if (kind != message_kind::announce) {
            in.changes.clear();
        }
        received& entry = waiting_.emplace_back(kind, std::string(name));
        if (kind == message_kind::change) in.changes[entry.name] = &entry;
        return entry;
    }

    std::size_t max_body_;
    std::size_t max_joined_;
    std::vector<std::byte> begun_;
    std::uint32_t count_ = 0;
    bool has_begun_ = false;
    std::list<received> waiting_;
    std::size_t waiting_bytes_ = 0;
};

} // namespace joinery::gossip::detail::sets
