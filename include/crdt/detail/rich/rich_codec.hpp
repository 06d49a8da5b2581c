// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../sequence/sequence_codec.hpp"
#include "rich_view.hpp"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <ranges>
#include <utility>
#include <vector>

namespace joinery::crdt::detail {

/// A bracket that stands directly beside the element that it hangs on, or at the end of the text
/// that it hangs on. Its path follows from where it stands.
struct attached_bracket {
    std::size_t offset = 0; ///< the elements before it that are not attached
    anchor_side side = before;
    dot birth;
    bracket held;

    friend bool operator==(const attached_bracket&, const attached_bracket&) = default;
};

/// The elements of a rich text, divided into the attached brackets and the rest.
class divided_elements {
public:
    explicit divided_elements(const rich_store& all) {
        all.for_runs(
            [&](const sequence_place& first, const rich_items::piece& items, std::size_t n) {
                const rich_run run{first, items, n};
                const bool is_born = is_same(first, first_place(first.in));
                const bool may_attach = is_born && rich_items::first(items).end != nullptr;
                parts_.push_back({may_attach ? run.part(0, 1) : run, may_attach});
                if (may_attach && n > 1) parts_.push_back({run.behind(1)});
            });
        attach(parts_, after);
        attach(parts_ | std::views::reverse, before);
        for (const part& each : parts_) {
            if (!each.side) {
                rest_count_ += each.run.count;
                continue;
            }
            attached_.push_back({rest_count_, *each.side, dot_of(each.run.first),
                                 each.run.items.brackets.front().held});
        }
    }

    const std::vector<attached_bracket>& attached() const { return attached_; }

    // The rest, as sequence_codec reads a store.
    std::size_t dot_count() const { return rest_count_; }
    template <class F>
    void for_runs(F f) const {
        for (const part& each : parts_)
            if (!each.side) f(each.run.first, each.run.items, each.run.count);
    }

private:
    struct part {
        rich_run run;
        bool may_attach = false;              ///< it is one bracket, the first element of its bunch
        std::optional<anchor_side> side = {}; ///< if it is attached
    };

    /// Goes through the parts from the end of the text on which brackets of this side can hang.
    static void attach(auto&& parts, anchor_side side) {
        sequence_place neighbour;
        bool is_bracket = false; // none is attached to a bracket, which may be attached itself
        for (part& each : parts) {
            const bunch_node* const bunch = each.run.first.in;
            if (each.may_attach && !is_bracket && side_of(bunch) == side &&
                is_same(base_of(bunch), neighbour))
                each.side = side;
            if (each.side) continue;
            const std::size_t nearest = side == after ? each.run.count - 1 : 0;
            neighbour = each.run.place(nearest);
            is_bracket =
                each.run.items.has_brackets() && each.run.part(nearest, 1).items.has_brackets();
        }
    }

    std::vector<part> parts_;
    std::vector<attached_bracket> attached_;
    std::size_t rest_count_ = 0;
};

/// The wire form of a rich text: a sequence without the attached brackets, and then those.
template <>
struct codec_of<rich_items> {
    static void write(wire::writer& w, const rich_store& all, const causal_context& seen) {
        if (!all.measure().has_brackets()) {
            sequence::write(w, all, seen);
            return w.varint(0);
        }
        const divided_elements divided(all);
        sequence::write(w, divided, seen);
        write_attached(w, divided.attached(), bunch_owners(seen));
    }
    /// Fails the reader on dots outside `seen` and on any form but the canonical one. Precondition:
    /// `into` is empty.
    static void read(wire::reader& r, rich_store& into, const causal_context& seen) {
        try {
            sequence::read(r, into, seen);
            const std::vector<attached_bracket> attached = read_attached(r, into.dot_count(), seen);
            if (r.ok() && !attached.empty()) put_attached(r, into, attached);
            if (r.ok() && !is_canonical(r, into, attached)) r.fail(wire::errc::non_canonical);
        } catch (...) {
            into = {};
            throw;
        }
        if (!r.ok()) into = {};
    }

private:
    using sequence = sequence_codec<rich_items>;

    /// Flags below the distance of an attached bracket from the one before.
    static constexpr unsigned hangs_after = 1, names_owner = 2, flag_bits = 2;
    /// What the check of the canonical form takes for each run.
    static constexpr std::size_t part_memory = 256;

    static void write_attached(wire::writer& w, const std::vector<attached_bracket>& all,
                               const bunch_owners& owners) {
        w.varint(all.size());
        bracket_writer brackets;
        std::size_t offset = 0;
        dot birth{owners[0], 0};
        for (const attached_bracket& each : all) {
            const bool is_other = each.birth.replica != birth.replica;
            w.varint(std::uint64_t{each.offset - offset} << flag_bits |
                     (each.side == after ? hangs_after : 0U) | (is_other ? names_owner : 0U));
            if (is_other) w.varint(owners.find(each.birth.replica));
            w.svarint(static_cast<std::int64_t>(each.birth.counter - birth.counter));
            brackets.write(w, each.held);
            offset = each.offset;
            birth = each.birth;
        }
    }
    static std::vector<attached_bracket> read_attached(wire::reader& r, std::size_t elements,
                                                       const causal_context& seen) {
        std::vector<attached_bracket> all;
        const std::size_t n = r.count(3, rich_items::bracket_memory + 2 * part_memory);
        if (n != 0 && seen.empty()) r.fail(wire::errc::bad_value);
        if (n == 0 || !r.ok()) return all;
        const bunch_owners owners(seen);
        bracket_reader brackets;
        std::size_t offset = 0;
        dot birth{owners[0], 0};
        while (all.size() != n && r.ok()) {
            const std::uint64_t head = r.varint();
            if ((head & names_owner) != 0) birth.replica = read_owner(r, owners, birth.replica);
            birth.counter += static_cast<std::uint64_t>(r.svarint());
            if (head >> flag_bits > elements - offset || !seen.contains(birth))
                r.fail(wire::errc::bad_value);
            offset += wire::as_size(head >> flag_bits);
            all.push_back(
                {offset, (head & hangs_after) != 0 ? after : before, birth, brackets.read(r)});
        }
        return all;
    }
    static replica_id read_owner(wire::reader& r, const bunch_owners& owners, replica_id previous) {
        const std::uint64_t number = r.varint();
        if (number >= owners.size()) return r.fail(wire::errc::bad_value), previous;
        if (owners[wire::as_size(number)] == previous) r.fail(wire::errc::non_canonical);
        return owners[wire::as_size(number)];
    }

    static void put_attached(wire::reader& r, rich_store& into,
                             const std::vector<attached_bracket>& all) {
        std::vector<bunch_path> bunches; // all of them first, since each bracket moves the offsets
        const auto& leaves = into.grown().in_order();
        for (const attached_bracket& each : all) {
            const auto gap = leaves.gap_behind(each.offset);
            const sequence_place base = each.side == after ? leaves.before(gap) : leaves.after(gap);
            if (base && base.in->depth == max_path) return r.fail(wire::errc::too_deep);
            bunches.push_back(hanging_on(base, each.side, each.birth));
        }
        for (std::size_t i = 0; i != all.size(); ++i) {
            if (into.holds(all[i].birth)) return r.fail(wire::errc::bad_value);
            const rich_items::placed_bracket only{0, all[i].held};
            into.put_run(first_place(bunches[i].get()), {rich_items::bracket_bytes, {&only, 1}}, 1);
        }
    }
    static bool is_canonical(wire::reader& r, const rich_store& text,
                             const std::vector<attached_bracket>& attached) {
        if (!text.measure().has_brackets()) return true;
        text.for_runs([&](const auto&...) { r.take_memory(part_memory); });
        return r.ok() && divided_elements(text).attached() == attached;
    }
};

} // namespace joinery::crdt::detail
