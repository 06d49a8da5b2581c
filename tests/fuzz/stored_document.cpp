// SPDX-License-Identifier: Apache-2.0
// Any record of a stored_document. After an odd first byte the input is the record. After an even
// one it is the entries, which get valid checksums.
#include "../gossip/support/stored_notes.hpp"
#include "target.hpp"

#include <gossip/detail/shared/log_file.hpp>

#include <algorithm>

namespace stored_document_target {

using namespace stored_notes;
using fuzz::require;

bytes record_of(fuzz::source input) {
    if (input.byte() % 2 == 1) return {input.all().begin(), input.all().end()};
    gossip::log_file log(1);
    while (!input.empty()) log.add(gossip::log_entry::update, input.part(), 0);
    return log.write(1);
}

/// No stored document writes the wire format 1, or its ids of fields. Such a field is first kept as
/// unknown, and is recognised after a compaction, so the state differs at the next start.
bool may_have_format_1(const bytes& record) {
    const auto contains = [&](fuzz::view part) {
        return std::search(record.begin(), record.end(), part.begin(), part.end()) != record.end();
    };
    bool has = contains(std::as_bytes(std::span("JN\1", 3)));
    wire::for_each_field<app>([&]<class Field>(Field) {
        wire::writer id;
        id.fixed32(Field::id);
        has = has || contains(id.bytes());
    });
    return has;
}

template <class State>
std::optional<gossip::stored_document<State>> try_to_open(memory_place& place) {
    gossip::detail::document_setup setup(gossip::test_seed{1});
    setup.min_log = 0;
    setup.max_outbox = 100;
    setup.outbox_percent = 0;
    try {
        return gossip::stored_document<State>(memory_backend{&place}, setup, options);
    } catch (const storage::store_failure&) {
    } catch (const wire::decode_error&) {}
    return std::nullopt;
}

template <class State>
void check_reopens(const gossip::stored_document<State>& doc, memory_place place) {
    const auto again = try_to_open<State>(place);
    require(again && again->state() == doc.state(), "what was written opens to the same state");
    require(again->refused() == doc.refused(), "the same updates are refused");
    require(again->has_unsent() == doc.has_unsent(), "the same updates are unsent");
}

template <class State>
void use(const bytes& record) {
    memory_place place{{{"document", record}}};
    auto doc = try_to_open<State>(place);
    require(place.appends + place.replaces == 0, "opening writes nothing");
    if (!doc || may_have_format_1(record)) return;

    put(*doc, "first", std::string(2 * record.size(), 'x'));
    put(*doc, "after the compaction");
    check_reopens(*doc, place);
    doc->discard_refused();
    check_reopens(*doc, place);
    gossip::document<State> server({}, options);
    sync_with(*doc, server);
    check_reopens(*doc, place);
}

void run(const std::uint8_t* data, std::size_t size) {
    const bytes record = record_of(fuzz::source(std::as_bytes(std::span(data, size))));
    use<app>(record);
    use<old_app>(record);
}

const fuzz::target target("stored_document", run);

} // namespace stored_document_target
