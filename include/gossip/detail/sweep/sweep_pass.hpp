// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../containers/column.hpp"
#include "../../../containers/search_tree.hpp"
#include "../state/state_port.hpp"
#include "sweep_message.hpp"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <vector>

namespace joinery::gossip::detail {

/// Descends two Merkle indexes once, and finds the entries that a sweep has to fetch.
///
/// A range is settled when it equals the server's description, and an entry also when it has been
/// fetched. Neither is looked at again, so the pass ends however fast the two states change.
///
/// State      the ranges that differ; those whose description is awaited; the entries to fetch.
/// Invariant  the descent is depth first and pauses while many entries wait, so all are bounded.
/// Cost       128 bytes a level for each entry that differs, or less where they share a range.
template <class = void> // so that only a program with an engine compiles it
class sweep_pass {
public:
    struct batch {
        std::uint32_t field = 0;
        std::vector<crdt::entry_id> ids;
    };

    /// 0 for an entry that is absent.
    static std::uint64_t version_of(const merkle::keyed_index& index, crdt::entry_id id) {
        return index.find(id).value_or(wire::digest{}).lo;
    }
    /// The server's side. Precondition: the range is valid, and the index is not suspended.
    static description_record::summary summarize(const merkle::keyed_index& index,
                                                 const merkle::keyed_index::range& range) {
        description_record::summary result;
        if (index.count(range) <= sweep_limits::fanout) {
            index.for_each(range, [&](crdt::entry_id id, const wire::digest& version) {
                result.entries.push_back({id, version.lo});
            });
        } else {
            for (unsigned child = 0; child < sweep_limits::fanout; ++child)
                result.sums.push_back(index.sum(range.child(child)).lo);
        }
        return result;
    }

    /// The server may have removed an entry that only the client holds. That needs a question
    /// unless the cut has all of the server's cancellations.
    bool fetches_own_entries = true;

    void add_field(std::uint32_t id) { differing_.push_back({id, 0, 0}); }
    bool is_done() const { return differing_.empty() && awaited_.empty() && wanted_.empty(); }

    /// It has no ranges if nothing is to be asked now.
    describe_record next_question() {
        describe_record question;
        if (awaited_.size() >= max_awaited || wanted_count_ >= max_wanted) return question;
        for (; !differing_.empty() && question.ranges.size() < sweep_limits::ranges;
             differing_.pop_back()) {
            question.ranges.push_back(differing_.back());
            awaited_.push_back(differing_.back());
        }
        return question;
    }
    /// False if it does not answer the oldest questions.
    bool on_description(const state_port& state, const description_record& description) {
        const std::size_t count = description.summaries.size();
        if (count > awaited_.size() || count > sweep_limits::ranges) return false;
        for (std::size_t place = 0; place < count; ++place) {
            const auto& summary = description.summaries[place];
            const field_range& asked = awaited_[place];
            const merkle::keyed_index& index = *state.index(asked.field);
            if (summary.sums.empty() && summary.entries.size() <= sweep_limits::fanout)
                compare_entries(index, asked, summary.entries);
            else if (summary.sums.size() == sweep_limits::fanout && asked.depth < max_depth)
                compare_sums(index, asked, summary.sums);
            else
                return false;
        }
        awaited_.erase(awaited_.begin(), awaited_.begin() + count);
        return true;
    }
    /// May be empty. Some types are walked for each batch, so a small one awaits more descriptions.
    batch next_batch(std::size_t size) {
        if (wanted_.empty() || (wanted_count_ < size && !awaited_.empty())) return {};
        auto& [field, ids] = *wanted_.begin();
        batch result{field, {}};
        for (; !ids.empty() && result.ids.size() < size; ids.pop_back())
            result.ids.push_back(ids.back());
        wanted_count_ -= result.ids.size();
        if (ids.empty()) wanted_.erase(result.field);
        return result;
    }

private:
    static constexpr unsigned max_depth = 16;
    static constexpr std::size_t max_awaited = 16 * sweep_limits::ranges;
    static constexpr std::size_t max_wanted = 4 * sweep_limits::entries;
    static constexpr std::size_t max_own = 256; ///< entries of a range that are wanted at once

    void descend(const field_range& parent, unsigned child) {
        const auto range = parent.range().child(child);
        differing_.push_back({parent.field, static_cast<std::uint8_t>(range.depth), range.prefix});
    }
    void want(std::uint32_t field, crdt::entry_id id) {
        wanted_[field].push_back(id);
        ++wanted_count_;
    }
    void compare_sums(const merkle::keyed_index& index, const field_range& asked,
                      const std::vector<std::uint64_t>& sums) {
        for (unsigned child = 0; child < sweep_limits::fanout; ++child)
            if (index.sum(asked.range().child(child)).lo != sums[child]) descend(asked, child);
    }
    void compare_entries(const merkle::keyed_index& index, const field_range& asked,
                         const containers::column<description_record::entry>& theirs) {
        if (fetches_own_entries && index.count(asked.range()) > max_own) {
            for (unsigned child = 0; child < sweep_limits::fanout; ++child) descend(asked, child);
            return;
        }
        for (const auto& each : theirs)
            if (version_of(index, each.id) != each.version) want(asked.field, each.id);
        if (!fetches_own_entries) return;
        index.for_each(asked.range(), [&](crdt::entry_id id, const wire::digest&) {
            const auto is_same = [&](const auto& each) { return each.id == id; };
            if (std::none_of(theirs.begin(), theirs.end(), is_same)) want(asked.field, id);
        });
    }

    containers::column<field_range> differing_;
    containers::column<field_range> awaited_;
    containers::tree_map<std::uint32_t, std::vector<crdt::entry_id>> wanted_; ///< by field
    std::size_t wanted_count_ = 0;
};

} // namespace joinery::gossip::detail
