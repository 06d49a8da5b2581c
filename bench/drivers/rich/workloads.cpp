// SPDX-License-Identifier: Apache-2.0
// The workloads of rich text. ../README.md has their arguments. Times are in µs.

#include "../joinery/data.hpp"
#include "../joinery/edits.hpp"
#include "../joinery/meters.hpp"
#include "../joinery/workload.hpp"
#include "steps.hpp"

#include <crdt/rich_text.hpp>
#include <crdt/text.hpp>
#include <wire/codec.hpp>

#include <cstddef>
#include <cstdint>
#include <ranges>
#include <span>
#include <string>
#include <utility>
#include <vector>

namespace joinery::bench::driver::rich {
namespace {

constexpr std::size_t mark_count = 1000;
constexpr int repeats = 5;

struct writer {
    crdt::replica_id id = writer_id(0);
    crdt::rich_text text{};

    static writer opening(const bytes& saved) {
        return {writer_id(1), wire::decode<crdt::rich_text>(saved)};
    }

    crdt::rich_text take(const step& next) {
        const auto& [does, at, count, name, value] = next;
        switch (does) {
            case action::insert: return text.insert(id, at, value);
            case action::erase: return text.erase(id, at, count);
            case action::mark: return text.mark(id, at, count, name, value);
            case action::staying_mark:
                return text.mark(id, at, count, name, value, crdt::mark_end::stays);
            case action::unmark: return text.unmark(id, at, count, name);
        }
        std::unreachable();
    }

    void edit(std::span<const step> all) {
        for (const step& each : all) take(each);
    }

    /// The mean time of a step.
    double time_each(std::span<const step> all) {
        return timed([&] { edit(all); }) / 1e3 / static_cast<double>(all.size());
    }

    std::vector<bytes> send_each(const steps& all) {
        std::vector<bytes> deltas;
        for (const step& each : all) deltas.push_back(wire::encode_nested(take(each)));
        return deltas;
    }
};

struct reader {
    crdt::rich_text text;
    std::size_t new_letters = 0;
    std::size_t letters_in_spans = 0;

    void receive(const bytes& message) {
        crdt::rich_text delta;
        require(wire::decode_nested(message, delta), "a delta was refused");
        text.merge<crdt::code_points>(
            delta, [&](const crdt::splice& each) { new_letters += each.inserted.size(); },
            [&](const crdt::text_span& each) { letters_in_spans += each.size; });
    }
};

std::uint64_t digest_of(const crdt::rich_text& text) {
    std::uint64_t state = 0;
    for (const crdt::text_span& span : text.spans()) {
        state = mix(state ^ digest(span.text));
        for (const auto& [name, value] : span.marks) state = mix(state ^ digest(name, value));
    }
    return state;
}

/// The mean time in which a reader takes a keystroke. The first is not timed.
double time_received(const bytes& saved, const steps& typed) {
    writer sender = writer::opening(saved);
    const std::vector<bytes> deltas = sender.send_each(typed);
    reader other{wire::decode<crdt::rich_text>(saved)};
    other.receive(deltas.front());
    const double ns = timed([&] {
        for (const bytes& each : deltas | std::views::drop(1)) other.receive(each);
    });
    require(other.new_letters == typed.size(), "the splices differ from the keystrokes");
    require(other.letters_in_spans >= typed.size(), "the spans lack a keystroke");
    require(digest_of(other.text) == digest_of(sender.text), "the reader differs from the sender");
    return ns / 1e3 / static_cast<double>(deltas.size() - 1);
}

double time_spans(const crdt::rich_text& text) {
    std::vector<crdt::text_span> spans;
    return timed([&] { spans = text.spans(); }) / 1e3;
}

/// The time of decoding and of all spans.
double time_opening(const bytes& saved, writer& opened) {
    const double decoding = timed([&] { opened = writer::opening(saved); }) / 1e3;
    return decoding + time_spans(opened.text);
}

void edited_sentence(const arguments& given, figures& measured) {
    const std::size_t count = std::stoul(given.at(2));
    require(given[1] == "toggles" || given[1] == "comments", "no sentence has this shape");
    writer author;
    author.take(insert(0, sentence));
    author.edit(given[1] == "toggles" ? toggles(count) : removed_comments(count));
    measured.add("saved", static_cast<double>(wire::encode(author.text).size()));
    measured.add_digest("check-spans", digest_of(author.text));
}

/// The ends of every eighth bold span. None starts a line, where the peers have another rule.
std::vector<std::size_t> ends_of_bold(const crdt::rich_text& text) {
    std::vector<std::size_t> ends;
    std::size_t seen = 0;
    for (const crdt::text_span& span : text.spans()) {
        if (span.marks.empty() || span.text.ends_with('\n')) continue;
        if (seen++ % 8 == 0) ends.push_back(span.offset + span.size);
    }
    return ends;
}

void type_in_bold(writer& typist, const bytes& saved, figures& measured) {
    const std::vector<std::size_t> ends = ends_of_bold(typist.text);
    for (const std::string place : {"inside", "end"}) {
        std::vector<std::size_t> cursors = ends;
        for (std::size_t& each : cursors) each -= place == "inside" ? 4U : 0U;
        const steps typed = keystrokes(cursors);
        measured.add("key-" + place, typist.time_each(typed));
        measured.add_digest("check-" + place, digest_of(typist.text));
        measured.add("backspace-" + place, typist.time_each(backspaces(cursors)));
        measured.add("received-" + place, time_received(saved, typed));
    }
}

void marked_history(const arguments& given, figures& measured) {
    const std::string file = read_file(given.at(1));
    writer author;
    author.edit(history(parse(file)));
    const std::size_t size = author.text.size();
    const auto unmarked = static_cast<double>(wire::encode(author.text).size());
    const std::vector<bytes> deltas = author.send_each(bold_marks(0, mark_count, size));
    const bytes saved = wire::encode(author.text);
    measured.add_mean("delta", total_size(deltas), mark_count);
    measured.add_mean("bytes", static_cast<double>(saved.size()) - unmarked, mark_count);
    measured.add("saved", static_cast<double>(saved.size()));

    const steps further_marks = bold_marks(mark_count, mark_count + 200, size);
    for (int left = repeats; left > 0; --left) {
        writer opened;
        const double open = time_opening(saved, opened);
        measured.add("open", open);
        measured.add("edit", open + opened.time_each(std::span(further_marks).first(1)));
        measured.add("mark", opened.time_each(std::span(further_marks).subspan(1)));
        measured.add_digest("check-marked", digest_of(opened.text));
    }

    writer typist = writer::opening(saved);
    typist.edit(steps{insert(0, "x"), erase(0, 1)}); // does work only once
    type_in_bold(typist, saved, measured);
    for (int left = repeats; left > 0; --left) measured.add("spans", time_spans(typist.text));
    measured.add_digest("check-erased", digest_of(typist.text));
}

void import_marks(const arguments& given, figures& measured) {
    const std::size_t marks = std::stoul(given.at(2));
    const auto [preparation, imported] = import_of(given[1], marks);
    writer author;
    author.edit(preparation);
    measured.add_mean("mark", timed([&] { author.edit(imported); }) / 1e3, marks);
    const bytes saved = wire::encode(author.text);
    writer opened;
    measured.add_mean("open", time_opening(saved, opened), marks);
    measured.add_digest("check-spans", digest_of(opened.text));

    std::vector<std::size_t> cursors;
    for (std::size_t i = 0; i < 20; ++i) cursors.push_back(i * opened.text.size() / 20);
    measured.add("received", time_received(saved, keystrokes(cursors)));
}

/// Returns the final text.
std::string type_plain(const steps& all, figures& measured) {
    const crdt::replica_id author = writer_id(0);
    crdt::text text;
    const double ns = timed([&] {
        for (const step& each : all) {
            if (each.does == action::insert) text.insert(author, each.at, each.value);
            if (each.does == action::erase) text.erase(author, each.at, each.count);
        }
    });
    measured.add_mean("typed", ns / 1e3, all.size());
    return text.value();
}

void typing(const arguments& given, figures& measured) {
    const std::string file = read_file(given.at(1));
    const steps all = history(parse(file), given.at(2) == "marks");
    if (given[2] == "text") {
        measured.add_digest("check-text", digest(type_plain(all, measured)));
        return;
    }
    writer author;
    measured.add("typed", author.time_each(all));
    measured.add_digest("check-text", digest(author.text.value()));
}

const registration sentences("rich-sentence", edited_sentence);
const registration histories("rich-history", marked_history);
const registration imports("rich-import", import_marks);
const registration typings("rich-typing", typing);

} // namespace
} // namespace joinery::bench::driver::rich
