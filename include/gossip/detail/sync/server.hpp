// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../merkle/responder.hpp"
#include "admission.hpp"
#include "batches.hpp"
#include "messages.hpp"
#include "piece_cutter.hpp"
#include "port.hpp"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <utility>
#include <vector>

namespace joinery::gossip::detail {

/// Answers the requests of any number of clients.
///
/// State      nothing about any client. It caches the size of the context, and its pages.
/// Invariant  the merge comes last, after all that can refuse a request.
/// Cost       see "Bounds" in docs/internals/sync-protocol.md.
class sync_server {
public:
    /// What accept gets of a write.
    enum class shown : std::uint8_t {
        nothing, ///< it is not called
        news,
        delta, ///< even if nothing in it is new
    };

    std::vector<std::byte> answer(sync_port& port, bytes_view bytes, sync_accept accept,
                                  shown what) {
        sync_reply reply;
        merge_admitted(port, [&] { return serve(port, bytes, reply); }, accept, what, reply);
        return encode_sync_message(reply);
    }
    /// What answer() would say of a request that has only this delta.
    sync_outcome take(sync_port& port, sync_blob delta, sync_accept accept, shown what) {
        const std::size_t bytes = delta.size();
        if (bytes > port.sizes().longest_message()) return sync_outcome::message_too_large;
        sync_request request;
        request.exchange.delta = std::move(delta);
        sync_reply reply;
        const call current{port, request, bytes, port.sizes(), reply};
        merge_admitted(port, [&] { return admit(current); }, accept, what, reply);
        return reply.outcome;
    }

    /// Whether any client has begun a comparison.
    bool has_greeted() const { return has_greeted_; }

    /// Whether answer() would name the document's id in its reply to these bytes.
    static bool asks_for_id(const sync_port& port, bytes_view bytes) {
        wire::reader head(bytes);
        head.varint(); // the version
        if ((head.varint() & sync_capability::server_id) == 0) return false;
        if (bytes.size() > port.sizes().longest_message()) return false;
        return has_sync_checksum<sync_request>(bytes) &&
               sync_guarded([&] { checked_request(bytes, port.identity()); }) == sync_outcome::ok;
    }

private:
    /// One request, on its way to a reply.
    struct call {
        const sync_port& port;
        const sync_request& request;
        std::size_t request_bytes;
        sync_sizes sizes; ///< common to both sides
        sync_reply& reply;

        void note(sync_outcome outcome) const {
            reply.outcome = (std::max)(reply.outcome, outcome);
        }
        sync_part::pointer decode_entries(const sync_blob& blob) const {
            return noted(port.decode(blob, blob.size()));
        }
        sync_part::pointer decode_dots(const sync_blob& blob) const {
            return noted(port.decode(blob, request_bytes));
        }
        sync_part::pointer noted(sync_port::decoded result) const {
            note(result.outcome);
            return std::move(result.value);
        }
    };

    static void merge_admitted(sync_port& port, containers::function_ref<sync_part::pointer()> read,
                               sync_accept accept, shown what, sync_reply& reply) {
        sync_part::pointer delta;
        sync_outcome failure = sync_guarded([&] {
            sync_part::pointer admitted = read();
            if (admitted && what == shown::news) port.keep_news(*admitted);
            if (admitted && !admitted->is_bottom()) delta = std::move(admitted);
        });
        if (delta && what != shown::nothing && !accept(*delta))
            reply.outcome = sync_outcome::rejected;
        else if (delta)
            failure = sync_guarded([&] { port.merge(std::move(delta)); });
        if (failure != sync_outcome::ok) {
            reply.outcome = failure;
            reply.step = sync_step::none;
        }
    }

    /// Fills the reply. Returns what the request may merge, or null.
    sync_part::pointer serve(const sync_port& port, bytes_view bytes, sync_reply& reply) {
        if (bytes.size() > port.sizes().longest_message())
            throw sync_refusal{sync_outcome::message_too_large};
        if (!has_sync_checksum<sync_request>(bytes)) throw sync_refusal{sync_outcome::malformed};
        reply.request = wire::content_hash64(bytes);
        const sync_request request = checked_request(bytes, port.identity());
        check_server_id(port.servers(), request, reply);
        const call current{port, request, bytes.size(), port.sizes().common_with(request.sizes),
                           reply};
        reply.step = request.step;
        switch (request.step) {
            case sync_step::hello: greet(current); return {};
            case sync_step::compare: compare(current); return {};
            case sync_step::exchange: fetch(current); return admit(current);
            case sync_step::pieces: cut_pieces(current); return {};
            case sync_step::none: break;
        }
        throw sync_refusal{sync_outcome::malformed};
    }

    static sync_request checked_request(bytes_view bytes, const sync_identity& local) {
        sync_request request;
        const bool is_valid = decode_undamaged(bytes, request);
        if (request.version != sync_version) throw sync_refusal{sync_outcome::other_version};
        if (!is_valid) throw sync_refusal{sync_outcome::malformed};
        if (!local.has_state_of(request.identity)) throw sync_refusal{sync_outcome::other_state};
        if (local.hash_key != request.identity.hash_key)
            throw sync_refusal{sync_outcome::other_hash_key};
        return request;
    }

    static void check_server_id(const server_ids& local, const sync_request& request,
                                sync_reply& reply) {
        if ((request.capabilities & sync_capability::server_id) != 0 && local.current() != 0) {
            reply.capabilities = sync_capability::server_id;
            reply.server.id = local.current();
            reply.server.former = local.former_for(request.capabilities);
        }
        if (local.admits(request.capabilities)) return;
        reply.server.origin = local.origin;
        throw sync_refusal{sync_outcome::other_hash_key};
    }

    void greet(const call& current) {
        has_greeted_ = true;
        const auto& [fingerprint, cursor] = current.request.hello;
        if (cursor.empty() && fingerprint == current.port.fingerprint()) {
            current.reply.step = sync_step::none;
            return;
        }
        auto& hello = current.reply.hello;
        hello.sizes = current.port.sizes();
        for (const std::uint32_t field : current.port.fields())
            hello.roots.push_back({field, current.port.index(field)->root().lo});
        dot_pages::page page = next_page(current);
        hello.context = std::move(page.dots);
        hello.cursor = std::move(page.cursor);
        current.note(context_.outcome);
        if (!hello.cursor.empty()) return;
        context_ = {};
        if ((current.request.capabilities & sync_capability::pieces) != 0) list_sections(current);
    }
    static void list_sections(const call& current) {
        current.reply.capabilities |= sync_capability::pieces;
        current.port.for_each_section([&](const section_port& section) {
            if (piece_cutter::can_cut(section))
                current.reply.hello.sections.push_back({section.id(), section.entries()});
        });
    }

    // A cursor begins with the id of the pages that it is from. A client can read those to their
    // end, even if the state has changed: it only needs the dots of when its session began.
    dot_pages::page next_page(const call& current) {
        const sync_blob& cursor = current.request.hello.cursor;
        auto& pages = context_.pages;
        const std::size_t room = current.sizes.entry_bytes();
        for (std::size_t i = 1; i < pages.size(); ++i)
            if (pages[i - 1].cursor.bytes == cursor.bytes) return pages[i];

        sync_blob range;
        if (cursor.size() > sync_sizes::max_cursor) throw sync_refusal{sync_outcome::malformed};
        if (cursor.size() > 8) range.bytes.assign(cursor.bytes.begin() + 8, cursor.bytes.end());
        const sync_part::pointer dots = current.port.context();
        context_ = dot_pages::of(*dots, *current.decode_dots(range), room);
        // A stale copy of the document may not know the range.
        if (pages.empty()) context_ = dot_pages::of(*dots, *current.port.bottom(), room);
        for (std::size_t i = 0; i + 1 < pages.size(); ++i) {
            wire::writer w;
            w.fixed64(wire::mix(current.port.fingerprint().lo, room));
            w.raw(pages[i].cursor.bytes);
            pages[i].cursor.bytes = w.take();
        }
        return pages.empty() ? dot_pages::page{} : pages[0];
    }

    static void cut_pieces(const call& current) {
        const auto& places = current.request.places;
        auto [finished, entries, cursor] =
            piece_cutter::cut(current.port, {places.data(), places.size()}, current.sizes);
        current.reply.pieces = {finished, entries->encode(), std::move(cursor)};
    }

    // One frame adds at most 5/8 of a message: eight times its size, the credit, and the ids.
    static void compare(const call& current) {
        const sync_sizes& sizes = current.sizes;
        constexpr std::uint64_t cookie_secret = 1; // the same in every process
        const merkle::responder responder(cookie_secret, {.frame_limit = sizes.frame_bytes(),
                                                          .max_credit = sizes.share(8),
                                                          .max_found = sizes.max_ids(),
                                                          .max_steps = 65'536});
        auto& result = current.reply.compare;
        std::size_t used = 0;
        for (const auto& [field, frame] : current.request.frames) {
            if (used > sizes.share(4) || result.answered == sync_sizes::max_frames) break;
            const merkle::keyed_index* index = current.port.index(field);
            if (index == nullptr || frame.size() > sizes.frame_bytes())
                throw sync_refusal{sync_outcome::malformed};
            merkle::responder::answer answer = responder.receive(*index, frame.bytes, 0);
            if (!answer.accepted) throw sync_refusal{sync_outcome::malformed};
            for (std::vector<std::byte>& each : answer.frames) {
                used += each.size();
                result.frames.push_back({field, {std::move(each)}});
            }
            for (const merkle::difference& each : answer.found) result.found.push_back(each.id);
            used += answer.found.size() * sizeof(crdt::entry_id);
            ++result.answered;
        }
    }

    // Answers no id if the first entry or the cancellations are too large.
    static void fetch(const call& current) {
        const auto& asked = current.request.exchange;
        if (asked.ids.empty() && asked.dots.empty()) return;
        const sync_sizes& sizes = current.sizes;
        auto& result = current.reply.exchange;
        result.cancelled = current.port.cancelled_among(*current.decode_dots(asked.dots))->encode();

        const auto unchanged = [](sync_part::pointer entries, id_span) { return entries; };
        entry_cutter cutter(current.port, sizes, sync_direction::download);
        id_span ids = id_span(asked.ids).first((std::min)(asked.ids.size(), sizes.max_ids()));
        std::size_t used = 0;
        while (!ids.empty() && cutter.has_budget()) {
            entry_cutter::batch batch =
                cutter.cut(asked.separately ? ids.first(1) : ids, unchanged);
            const bool has_room = used == 0 || used + batch.entries.size() <= sizes.entry_bytes();
            if (batch.count == 0 || !has_room) break;
            used += batch.entries.size();
            result.answered += batch.count;
            result.entries.push_back(std::move(batch.entries));
            ids = asked.separately ? ids.subspan(1) : id_span();
        }
        const bool is_too_large = asked.ids.size() == 1
                                      ? used + result.cancelled.size() > sizes.lone_entry_bytes()
                                      : result.cancelled.size() > sizes.share(4);
        if (is_too_large) result = {};
    }

    // A write that is refused leaves the rest of the reply, so the client can still download.
    sync_part::pointer admit(const call& current) {
        const auto& sent = current.request.exchange;
        if (sent.delta.empty() && sent.cancelled.empty()) return nullptr;
        sync_part::pointer delta = current.decode_entries(sent.delta);
        if (!sent.cancelled.empty()) {
            const sync_part::pointer cancelled = current.decode_dots(sent.cancelled);
            if (current.reply.outcome == sync_outcome::ok) delta->merge(*cancelled->dots());
        }
        const std::size_t bytes = sent.delta.size() + sent.cancelled.size();
        const sync_outcome verdict =
            sync_guarded([&] { admission_.check(current.port, *delta, bytes); });
        current.note(verdict);
        return verdict == sync_outcome::ok ? std::move(delta) : nullptr;
    }

    sync_admission admission_;
    dot_pages context_;
    bool has_greeted_ = false;
};

} // namespace joinery::gossip::detail
