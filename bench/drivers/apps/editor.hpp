// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "phases.hpp"
#include "workspace.hpp"

#include <crdt/for_each_splice.hpp>
#if __has_include(<gossip/text_at.hpp>) // release 0.9 lacks it
#include <gossip/text_at.hpp>
#endif

#include <cstddef>
#include <string>
#include <vector>

// Keystrokes and a paste in the text of a card. Each workload's argument is a number of letters.
namespace joinery::bench::driver::editor {

inline constexpr std::size_t line_length = 40;
inline constexpr std::size_t first_keystrokes = 20;
inline constexpr std::size_t later_keystrokes = 256; ///< four whole entries of a text

inline std::string line_of(std::size_t number) { return key_of(number) + " is paid.\n"; }

/// Three writers in turn insert a line between two random lines.
inline bytes saved_text(std::size_t letters) {
    workspace state;
    for (std::size_t size = 0; size < letters; size += line_length) {
        const std::size_t line = mix(size) % (size / line_length + 1);
        typing(line * line_length, line_of(size))(state, writer_id(size % 3));
    }
    return wire::encode(state);
}

inline std::string text_of(const document& in) {
    return in.state().cards.find(open_card)->body.value();
}

/// Types one letter after the other, from the middle of the text on.
class typist {
public:
    explicit typist(std::size_t letters) : cursor_(letters / 2) {}

    workspace type_into(document& target) {
        return target.update(newcomer, typing(cursor_++, "x"));
    }

private:
    std::size_t cursor_;
};

inline void keystrokes(const arguments& given, figures& measured) {
    const std::size_t letters = std::stoull(given.at(1));
    const bytes saved = saved_text(letters);
    document client = opened(saved), server = opened(saved);
    typist user(letters);
    bytes reply = server.answer(client.message(user.type_into(client))); // does work only once

    const auto send_and_answer = [&](const std::string& which, std::size_t count) {
        std::vector<workspace> deltas(count);
        std::vector<bytes> messages(count);
        phase(measured, which + "update", count, [&] {
            for (workspace& delta : deltas) delta = user.type_into(client);
        });
        phase(measured, which + "message", count, [&] {
            for (std::size_t i = 0; i < count; ++i) messages[i] = client.message(deltas[i]);
        });
        phase(measured, which + "answer", count, [&] {
            for (const bytes& message : messages) reply = server.answer(message);
        });
        require(gossip::reply_status(reply) == gossip::sync_status::done, "a message was refused");
        measured.add_digest("digest-" + which + "messages", digest_of_bytes(messages));
    };
    send_and_answer("first-", first_keystrokes);
    send_and_answer("later-", later_keystrokes);
    phase(measured, "find", 1, [&] { keep(client.state().cards.find(open_card)); });

    require_equal(client, server);
    measured.add_digest("check-text", digest(text_of(server)));
    add_digests(measured, server);
}

/// `start_watch(document, buffer)` returns a watch that keeps the buffer equal to the text.
void watched_keystrokes(const arguments& given, figures& measured, auto start_watch) {
    const std::size_t letters = std::stoull(given.at(1));
    document edited = opened(saved_text(letters));
    std::string buffer = text_of(edited);
    const gossip::watch_handle watch = start_watch(edited, buffer);
    typist user(letters);
    user.type_into(edited); // does work only once

    phase(measured, "update", first_keystrokes, [&] {
        for (std::size_t i = 0; i < first_keystrokes; ++i) keep(user.type_into(edited));
    });
    require(buffer == text_of(edited), "the buffer differs from the text");
    add_digests(measured, edited);
}

inline void edit_buffer(const crdt::splice& change, std::string& buffer) {
    buffer.replace(change.offset, change.erased, change.inserted);
}

/// The watch gets each changed row before and after, and compares their texts.
inline void with_row_watch(const arguments& given, figures& measured) {
    watched_keystrokes(given, measured, [](document& edited, std::string& buffer) {
        return edited.watch(&workspace::cards, [&buffer](const auto& change) {
            const card before = change.before.value_or(card{});
            const card after = change.after.value_or(card{});
            crdt::for_each_splice<crdt::bytes>(
                before.body, after.body,
                [&](const crdt::splice& each) { edit_buffer(each, buffer); });
        });
    });
}

#if __has_include(<gossip/text_at.hpp>)
/// The watch gets the splices of one text.
inline void with_text_watch(const arguments& given, figures& measured) {
    watched_keystrokes(given, measured, [](document& edited, std::string& buffer) {
        const auto body = gossip::text_at<crdt::bytes>(&workspace::cards, open_card, &card::body);
        return edited.watch(body, [&buffer](const gossip::text_change& change) {
            for (const crdt::splice& each : change.splices) edit_buffer(each, buffer);
        });
    });
}
#else
/// It has nothing to count, but Callgrind must find a phase.
inline void with_text_watch(const arguments&, figures& measured) {
    phase(measured, "nothing", 1, [] {});
}
#endif

/// The second argument is the number of letters that all three documents have before the paste.
inline void paste(const arguments& given, figures& measured) {
    const std::size_t letters = std::stoull(given.at(1));
    std::string pasted;
    while (pasted.size() < letters) pasted += line_of(pasted.size());
    pasted.resize(letters);
    const edit pasting = typing(0, pasted);

    const bytes saved = saved_text(std::stoull(given.at(2)));
    document writer = opened(saved), server = opened(saved), reader = opened(saved);

    // A fingerprint brings the index up to date, so that no work is put off until the next phase.
    phase(measured, "write", 1, [&] {
        writer.update(newcomer, pasting);
        keep(writer.fingerprint());
    });
    phase(measured, "upload", 1, [&] {
        sync(writer, server);
        keep(server.fingerprint());
    });
    phase(measured, "download", 1, [&] {
        sync(reader, server);
        keep(reader.fingerprint());
    });
    require_equal(writer, reader);
    const std::string received = text_of(reader).substr(0, letters);
    require(received == pasted, "the reader lacks the paste");
    measured.add_digest("check-text", digest(received));
    add_digests(measured, reader);
}

} // namespace joinery::bench::driver::editor
