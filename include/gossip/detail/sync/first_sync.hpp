// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../containers/column.hpp"
#include "../../../crdt/id_set.hpp"
#include "batches.hpp"
#include "messages.hpp"
#include "piece_cutter.hpp"
#include "piece_queue.hpp"
#include "port.hpp"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <utility>
#include <vector>

namespace joinery::gossip::detail {

/// What a client may upload in pieces.
enum class piece_uploads : std::uint8_t {
    none,
    unranked, ///< no tombstone and no tree, which must not arrive without other entries (D11)
    all,
};

/// The client's side of a transfer in the state's own order, for sections of which one side has far
/// more than the other. It only saves work: a comparison follows, and finds whatever it has left.
///
/// State      what is left to download and to upload. Both follow from the two states, so the next
///            session goes on where this one was cut short.
/// Invariant  no piece cancels a dot (Y18), or adds one to an entry that the receiver holds with a
///            dot that the sender may have cancelled (Y19).
class first_sync {
public:
    using sections = std::span<const sync_section>;

    first_sync(const sync_port& port, sections remote, const sync_part& server_dots,
               const sync_sizes& sizes, piece_uploads allowed)
        : sizes_(sizes) {
        if (!sizes.allows_pieces()) return;
        bool lacks_much = false;
        bool server_lacks_much = false;
        for_each_common(port, remote, [&](const section_port& section, std::uint64_t entries) {
            lacks_much = lacks_much || is_far_below(section.entries(), entries);
            server_lacks_much = server_lacks_much || is_far_below(entries, section.entries());
        });
        for_each_common(port, remote, [&](const section_port& section, std::uint64_t entries) {
            if (lacks_much && entries > section.entries())
                plan_download(port, section, server_dots);
            if (server_lacks_much && entries < section.entries() && may_upload(section, allowed))
                plan_upload(section, entries, server_dots);
        });
    }

    /// Nothing at the end. An upload is an exchange with only a delta.
    std::optional<sync_request> next_request(const sync_port& port, piece_uploads allowed) {
        if (!downloads_.empty()) {
            sync_request request = port.new_request(sync_step::pieces);
            request.places = downloads_.places(sizes_);
            return request;
        }
        while (!uploads_.empty() && allowed != piece_uploads::none) {
            sync_request request = port.new_request(sync_step::exchange);
            request.exchange.delta = next_upload(port, allowed);
            if (!request.exchange.delta.empty()) return request;
        }
        return std::nullopt;
    }

    /// What to merge of the reply to a request with so many places. Throws sync_refusal.
    sync_part::pointer receive(const sync_port& port, const sync_pieces& reply,
                               std::size_t places) {
        if (reply.finished > places || reply.cursor.size() > sync_sizes::max_cursor)
            throw sync_refusal{sync_outcome::malformed};
        sync_port::decoded piece = port.decode(reply.entries, reply.entries.size());
        if (piece.outcome > sync_outcome::unknown_fields) throw sync_refusal{piece.outcome};
        downloads_.advance(wire::as_size(reply.finished), reply.cursor);

        std::vector<crdt::entry_id> held;
        std::size_t count = 0;
        const auto note = [&](const sync_part::entry& each) {
            ++count;
            if (!std::ranges::contains(fresh_, each.field) && port.holds(each))
                held.push_back(each.id);
        };
        check_keys(port, *piece.value, sizes_, sync_direction::download, note);
        if (held.size() > count / 2 && count > 1) downloads_.clear(); // a comparison is cheaper
        port.keep_news(*piece.value);
        return without_overwrites(std::move(piece.value), crdt::id_set(std::move(held)));
    }

private:
    /// Whether pieces are worth their round trip, by the entries that two sides have in a section.
    static bool is_far_below(std::uint64_t held, std::uint64_t offered) {
        constexpr std::uint64_t min_lacking = 64;
        return offered > held && offered - held >= min_lacking;
    }

    /// Calls f(section, the server's entries in it).
    static void
    for_each_common(const sync_port& port, sections remote,
                    containers::function_ref<void(const section_port&, std::uint64_t)> f) {
        port.for_each_section([&](const section_port& section) {
            const auto found = std::ranges::find(remote, section.id(), &sync_section::id);
            if (found != remote.end()) f(section, found->entries);
        });
    }

    // Downloads

    void plan_download(const sync_port& port, const section_port& section,
                       const sync_part& server_dots) {
        if (const crdt::causal_context* const seen = section.context()) {
            if (section.entries() == 0) fresh_.push_back(section.id());
            downloads_.add(section.id(), *section.context_in(server_dots), *seen);
        } else if (is_small(port, section)) {
            downloads_.add(section.id(), {});
        } else if (const auto last = section.at_last_key()) {
            sync_blob cursor{wire::encode_nested(*last)};
            if (cursor.size() <= sync_sizes::max_cursor)
                downloads_.add(section.id(), std::move(cursor));
        }
    }
    /// If so, its keys are rather a new device's first writes than the start of a download.
    bool is_small(const sync_port& port, const section_port& section) const {
        constexpr std::size_t max_entries = 16;
        if (section.entries() > max_entries) return false;
        const std::size_t room = sizes_.piece_bytes() / 4;
        section_port::cursor at;
        return section.copy_next(at, room, *port.bottom()) <= room && at.done();
    }

    /// Only an exchange brings the cancellations that go with a new dot of a held entry (Y2).
    static sync_part::pointer without_overwrites(sync_part::pointer news,
                                                 const crdt::id_set& held) {
        if (held.empty()) return news;
        std::vector<crdt::entry_id> ids = news->overwritable_ids();
        std::erase_if(ids, [&](crdt::entry_id id) { return !held.contains(id); });
        return ids.empty() ? std::move(news) : news->without(*news->entries(ids));
    }

    // Uploads

    static bool may_upload(const section_port& section, piece_uploads allowed) {
        if (allowed == piece_uploads::unranked && section.has_trees()) return false;
        return allowed != piece_uploads::none && piece_cutter::can_cut(section);
    }
    void plan_upload(const section_port& section, std::uint64_t remote_entries,
                     const sync_part& server_dots) {
        if (section.context() == nullptr) {
            if (remote_entries == 0) uploads_.add(section.id(), {});
            return;
        }
        const crdt::causal_context& seen = *section.context_in(server_dots);
        if (!may_have_overwritten(section, remote_entries, seen))
            uploads_.add(section.id(), *section.context(), seen);
    }
    /// If so, some entries may have to go with cancellations (Y2).
    static bool may_have_overwritten(const section_port& section, std::uint64_t remote_entries,
                                     const crdt::causal_context& remote_dots) {
        if (remote_entries == 0 || section.has_sequences()) return false;
        // Finding out visits all of the server's dots, which must be worth it.
        constexpr std::uint64_t visits_per_upload = 16;
        if (remote_entries / visits_per_upload > section.entries() - remote_entries) return true;
        return section.live_among(remote_dots) != remote_dots.intersection(*section.context());
    }
    sync_blob next_upload(const sync_port& port, piece_uploads allowed) {
        const containers::column<sync_place> places = uploads_.places(sizes_);
        auto [finished, entries, cursor] =
            piece_cutter::cut(port, {places.data(), places.size()}, sizes_);
        uploads_.advance(finished, std::move(cursor));
        if (allowed == piece_uploads::unranked)
            if (const auto tombstones = entries->tombstone_ids(); !tombstones.empty())
                entries = entries->without(*entries->entries(tombstones));
        return entries->encode();
    }

    sync_sizes sizes_;
    piece_queue downloads_;
    piece_queue uploads_;
    /// The sections that go by dots, and were empty. All that they get was live at the hello.
    containers::column<std::uint32_t> fresh_;
};

} // namespace joinery::gossip::detail
