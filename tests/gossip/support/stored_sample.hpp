// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "stored_notes.hpp"

namespace stored_notes {

/// A record with each kind of entry, and its id cache. It has the notes "sent", "downloaded",
/// "refused" and "pending", and the new mark "partial".
///
/// If `is_compacted`, an older program has then written the note "older" until it has compacted
/// the record. That has folded all earlier updates but the refused one.
inline memory_place sample_place(bool is_compacted) {
    memory_place place;
    gossip::document<old_app> server({}, options);
    const auto post = [&](const bytes& request) {
        return server.answer(request,
                             [](const old_app& news) { return !news.notes.contains("refused"); });
    };
    {
        document doc(memory_backend{&place}, gossip::test_seed{1}, options, memory_backend{&place});
        server.update({7}, &old_app::notes, writing("downloaded", "text"));
        put(doc, "sent");
        sync_through(doc, post);
        put(doc, "refused");
        add_new_mark(doc, "partial");
        sync_through(doc, post);
        put(doc, "pending");
        doc.update([](app&, auto) { return app{}; });
    }
    if (!is_compacted) return place;

    gossip::detail::document_setup setup(gossip::test_seed{2});
    setup.min_log = 600;
    setup.max_outbox = 40;
    setup.outbox_percent = 0;
    gossip::stored_document<old_app> older(memory_backend{&place}, setup, options);
    put(older, "older");
    for (const std::size_t before = place.replaces; place.replaces == before;) put(older, "older");
    return place;
}

} // namespace stored_notes
