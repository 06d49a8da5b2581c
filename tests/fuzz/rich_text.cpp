// SPDX-License-Identifier: Apache-2.0
// Any rich text that decodes: it shows spans, and can be merged into and edited.
#include "../crdt/support/rich_buffer.hpp"
#include "target.hpp"

#include <crdt/rich_text.hpp>
#include <crdt/undo_history.hpp>
#include <wire/codec.hpp>

#include <algorithm>
#include <array>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <vector>

namespace rich_text_target {

namespace {

namespace crdt = joinery::crdt;
namespace detail = crdt::detail;
namespace wire = joinery::wire;
using crdt::replica_id;
using crdt::rich_text;
using joinery::testing::rich_buffer;

using format = std::map<std::string, std::string>;
using edit = std::function<rich_text(rich_text&, replica_id)>;

/// The format of each letter. Checks that the spans are maximal, and agree with the other readers.
std::vector<format> checked_formats(const rich_text& text) {
    std::vector<format> all;
    std::string letters;
    for (const crdt::text_span& span : text.spans()) {
        fuzz::require(span.size != 0 && span.offset == all.size(), "spans follow each other");
        fuzz::require(all.empty() || all.back() != span.marks, "spans are maximal");
        fuzz::require(!span.marks.contains(""), "each mark has a name");
        fuzz::require(text.slice(span.offset, span.size) == span.text, "slice agrees with spans");
        fuzz::require(text.spans(span.offset + span.size - 1, 1).at(0).marks == span.marks,
                      "the span of one letter agrees with all spans");
        all.insert(all.end(), span.size, span.marks);
        letters += span.text;
    }
    fuzz::require(letters == text.value() && all.size() == text.size(), "spans hold all letters");
    fuzz::require(letters.size() == text.size<crdt::bytes>(), "only letters count");
    return all;
}

rich_text decoded_again(const rich_text& text) {
    rich_text decoded;
    fuzz::require(wire::decode_nested(wire::encode_nested(text), decoded), "a state decodes");
    fuzz::require(decoded == text, "a state decodes to an equal one");
    return decoded;
}

/// A text whose index follows each change, and an editor that follows each merge.
class replica {
public:
    const rich_text& text() const { return text_; }
    const std::vector<format>& formats() const { return formats_; }
    const rich_text& last_delta() const { return last_delta_; }

    void merge(fuzz::view bytes) {
        rich_text other;
        if (!wire::decode_nested(bytes, other)) return;
        fuzz::require(std::ranges::equal(wire::encode_nested(other), bytes), "bytes are canonical");
        checked_formats(other);
        const rich_text joined = crdt::join(other, text_);
        merge_with_editor(text_, other);
        compare_with(joined);
    }

    /// False if the edit was refused.
    bool update(replica_id self, const edit& f) {
        rich_text receiver = decoded_again(text_);
        try {
            last_delta_ = f(text_, self);
        } catch (const crdt::no_place_left&) {
            return compare_with(receiver), false;
        } catch (const crdt::counter_exhausted&) {
            return compare_with(receiver), false;
        }
        merge_with_editor(receiver, decoded_again(last_delta_));
        compare_with(receiver);
        return true;
    }
    bool record(replica_id self, const edit& f) { return update(self, history.record(f)); }

    crdt::undo_history<rich_text> history;

private:
    static void merge_with_editor(rich_text& text, const rich_text& other) {
        auto editor = rich_buffer::of(text);
        const auto apply = [&](const auto& change) { editor.apply(change); };
        text.merge<crdt::bytes>(other, apply, apply);
        fuzz::require(editor.shows(text), "a merge reports each change");
    }
    void compare_with(const rich_text& expected) {
        fuzz::require(text_ == expected, "the states are equal");
        formats_ = checked_formats(text_);
        fuzz::require(formats_ == checked_formats(decoded_again(text_)),
                      "the spans do not depend on when the index was built");
    }

    rich_text text_, last_delta_;
    std::vector<format> formats_;
};

/// The bytes of a text, with a few of them changed a little. Random bytes seldom decode.
fuzz::bytes damaged(fuzz::source& in, const rich_text& text) {
    fuzz::bytes all = wire::encode_nested(text);
    for (std::size_t left = 1 + in.below(3); left > 0; --left) {
        const std::size_t at = in.byte() % all.size();
        all[all.size() - 1 - at] ^= std::byte{in.byte()};
    }
    return all;
}

/// A letter, a closing bracket, or an opening one of any style.
detail::rich_items::column any_element(fuzz::source& in) {
    static constexpr std::array names{"bold", "link", ""};
    const std::size_t kind = in.below(4);
    if (kind == 0) return detail::rich_items::column_of({.letter = U'?'});
    detail::bracket end;
    if (kind != 1) {
        detail::mark_style style{names[in.below(names.size())], {}, in.below(2) == 0};
        if (kind == 2) style.value = "v";
        const std::uint64_t turn = in.below(8);
        end = {std::make_shared<const detail::mark_style>(style), turn < 6 ? turn : ~(turn - 6)};
    }
    return detail::rich_items::column_of({.end = &end});
}

/// The bytes of a few elements that hang anywhere in a text, as no mutator need have put them.
fuzz::bytes arbitrary_elements(fuzz::source& in, const rich_text& text) {
    static constexpr std::array<std::int64_t, 7> ranks{
        detail::before_rank, detail::after_rank, detail::copy_rank, detail::copy_rank + 1, 0,
        INT64_MIN,           INT64_MAX};
    std::vector<detail::sequence_place> bases(1); // the first is the root
    text.content().for_runs([&](const detail::sequence_place& first, const auto&, std::size_t n) {
        for (std::size_t i = 0; i < n; ++i)
            bases.push_back({first.in, first.index + static_cast<std::int64_t>(i)});
    });
    rich_text::store elements;
    crdt::causal_context seen;
    crdt::dot next{{1 + in.below(3)}, 1 + in.below(64)};
    for (std::size_t left = 1 + in.below(4); left > 0; --left, ++next.counter) {
        const detail::sequence_place base = bases[in.below(bases.size())];
        const bool is_right = in.below(2) == 0 || !base;
        const detail::bunch_path bunch(
            base.in,
            {base.index, is_right, ranks[in.below(ranks.size())], next.counter, next.replica});
        const auto element = any_element(in);
        elements.put_run(detail::first_place(bunch.get()), detail::rich_items::view(element), 1);
        seen.add(next);
    }
    return wire::encode_nested(detail::causal_access::make<rich_text>(elements, seen));
}

/// Whether a faulty peer has put a letter where only brackets belong. A new range may then miss
/// that letter, or take it in.
bool has_misplaced_letter(const rich_text& text) {
    bool is_found = false;
    text.content().for_runs([&](const auto& first, const auto& items, std::size_t n) {
        if (detail::rich_items::measure(items, n).letters == 0) return;
        for (const detail::bunch_node* bunch = first.in; bunch != nullptr; bunch = bunch->above) {
            const std::int64_t rank = bunch->step.rank;
            if (rank >= detail::before_rank || (rank <= detail::after_rank && !is_restored(bunch)))
                is_found = true;
        }
    });
    return is_found;
}

void insert(fuzz::source& in, replica& here, replica_id self) {
    static constexpr std::array choices{"a", "\n", "🌍", "xéz"};
    const std::string letters = choices[in.below(choices.size())];
    const std::size_t at = in.below(here.text().size() + 1);
    std::string expected = here.text().value();
    expected.insert(here.text().offset<crdt::bytes>(at), letters);
    const std::vector<format> before = here.formats();

    const auto f = [&](rich_text& text, replica_id id) { return text.insert(id, at, letters); };
    if (!here.record(self, f)) return;
    fuzz::require(here.text().value() == expected, "new letters stand at their offset");
    std::vector<format> others = here.formats();
    const auto first = others.begin() + static_cast<std::ptrdiff_t>(at);
    others.erase(first, first + static_cast<std::ptrdiff_t>(others.size() - before.size()));
    fuzz::require(others == before || has_misplaced_letter(here.text()),
                  "an insertion leaves the format of other letters");
}

struct stretch {
    std::size_t at = 0, n = 0;
};
stretch any_stretch(fuzz::source& in, const rich_text& text) {
    const std::size_t at = in.below(text.size() + 1);
    return {at, in.below(text.size() - at + 1)};
}

void erase(fuzz::source& in, replica& here, replica_id self) {
    const auto [at, n] = any_stretch(in, here.text());
    const std::string expected =
        here.text().slice(0, at) + here.text().slice(at + n, here.text().size() - at - n);
    std::vector<format> formats = here.formats();
    const auto first = formats.begin() + static_cast<std::ptrdiff_t>(at);
    formats.erase(first, first + static_cast<std::ptrdiff_t>(n));

    const auto f = [&](rich_text& text, replica_id id) { return text.erase(id, at, n); };
    if (!here.record(self, f)) return;
    fuzz::require(here.text().value() == expected, "an erasure takes its letters");
    fuzz::require(here.formats() == formats, "an erasure leaves the format of other letters");
}

edit erasing(const rich_text& inserted) {
    return [&](rich_text& text, replica_id id) { return text.erase(id, inserted); };
}

void mark(fuzz::source& in, replica& here, replica_id self) {
    const auto [at, n] = any_stretch(in, here.text());
    const std::string name = in.below(2) == 0 ? "bold" : "link", value(in.below(3), 'v');
    const bool is_unmark = in.below(3) == 2;
    const auto end = in.below(2) == 0 ? crdt::mark_end::grows : crdt::mark_end::stays;
    const std::string letters = here.text().value();
    std::vector<format> formats = here.formats();
    for (std::size_t i = at; i < at + n; ++i) {
        formats[i][name] = value;
        if (is_unmark) formats[i].erase(name);
    }

    const auto f = [&](rich_text& text, replica_id id) {
        return is_unmark ? text.unmark(id, at, n, name) : text.mark(id, at, n, name, value, end);
    };
    if (!here.record(self, f)) return;
    fuzz::require(here.text().value() == letters, "a mark leaves the letters");
    fuzz::require(here.formats() == formats || has_misplaced_letter(here.text()),
                  "a mark changes the format of its letters alone");
}

} // namespace

// Input: steps, each of which is that of one of two replicas. It merges, edits or undoes.
void run(const std::uint8_t* data, std::size_t size) {
    fuzz::source in(std::as_bytes(std::span(data, size)));
    std::array<replica, 2> both;
    for (int step = 0; step < 24 && !in.empty(); ++step) {
        const std::size_t choice = in.byte(), who = choice % 2;
        replica& here = both[who];
        const replica& other = both[1 - who];
        const replica_id self{1 + who};
        switch (choice / 2 % 14) {
            case 0: here.merge(in.part()); break;
            case 1: here.merge(wire::encode_nested(other.text())); break;
            case 2: here.merge(wire::encode_nested(other.last_delta())); break;
            case 3: here.merge(damaged(in, other.text())); break;
            case 4: here.merge(damaged(in, other.last_delta())); break;
            case 5: here.update(self, here.history.undo()); break;
            case 6: here.update(self, here.history.redo()); break;
            case 7: erase(in, here, self); break;
            case 8: here.record(self, erasing(other.last_delta())); break;
            case 9: here.merge(arbitrary_elements(in, here.text())); break;
            case 10:
            case 11: insert(in, here, self); break;
            default: mark(in, here, self);
        }
    }
}

const fuzz::target enrolled("rich_text", run);

} // namespace rich_text_target
