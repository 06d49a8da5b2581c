// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "fold.hpp"
#include "object_cache.hpp"
#include "object_io.hpp"
#include "packer.hpp"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <set>
#include <string>
#include <utility>
#include <vector>

namespace joinery::stream::detail::checkpointing {

/// Packs one epoch's changed groups and appends into new objects, with the folded tails of journals
/// and the rest of mostly dead objects.
///
/// Invariant  the share is valid again once advance() has returned true.
/// Cost       an object is rewritten when less than half is live, so both the bytes written and the
///            bytes kept stay within twice the least possible. Folds and compaction together move
///            about twice the epoch's bytes and one object. A turn packs a few objects.
class upload {
public:
    /// `share` is that of the last committed epoch; it must outlive the upload, as the cache must.
    /// The objects in `lost` are neither compacted nor folded.
    upload(manifest& share, const lost_objects& lost, object_cache& cache,
           checkpoint_snapshot<summary_bytes>&& state, const object_name& first,
           std::size_t object_bytes)
        : share_(share), cache_(cache), next_(first), object_bytes_(object_bytes) {
        for (const auto& each : state.groups) share.groups.at(each.first)[of_state].clear();
        for (const auto& each : state.summaries) share.groups.at(each.first)[of_summary].clear();
        for (const auto& [group, append] : state.journals) trim(share.journals.at(group), append);
        live_ = share.live_bytes();

        packer& whole = has_journals() ? transient_ : lasting_;
        for (auto& [group, value] : state.groups)
            whole.append(std::move(value), share.groups.at(group)[of_state]);
        for (auto& [group, value] : state.summaries)
            whole.append(std::move(value), share.groups.at(group)[of_summary]);
        budget_ = 2 * whole.size() + object_bytes;
        plan_appends(state.journals, lost);
        plan_compaction(lost);

        for (auto& [name, each] : state.inputs)
            if (share.inputs.contains(name)) // unless it is forgotten
                share.inputs[name] = {std::move(each.position), each.has_ended};
        share.watermark = state.watermark;
    }

    /// Returns whether all is stored.
    bool advance(object_io& io) {
        while (io.has_room()) {
            if (transient_.size() != 0)
                store(transient_, io);
            else if (lasting_.fills_object() || (lasting_.size() != 0 && readers_.empty()))
                store(lasting_, io);
            else if (const auto name = pop_front(wanted_))
                read(*name, io);
            else
                break;
        }
        if (!io.is_idle()) return false;
        share_.forget_dead_objects();
        cache_.keep_only(share_.objects);
        return true;
    }
    void on_object(object_io::fetched object) {
        const bool is_folded = !readers_.at(object.name).folds.empty();
        hand_out(object.name, object.value ? &*object.value : nullptr);
        if (is_folded && object.value) cache_.insert(object.name, std::move(*object.value));
    }

private:
    /// So many epochs, the sweeps and folds of journals may yet empty a half-dead object for free.
    static constexpr std::uint64_t grace_epochs = 16;

    /// What needs the bytes of an object.
    struct readers {
        std::vector<fold*> folds;
        std::vector<extent*> moved;
    };
    struct planned_append {
        std::vector<extent>* extents;
        byte_string* bytes;
        std::size_t tail;
    };

    bool has_journals() const { return !share_.journals.empty(); }
    std::size_t max_fold() const { return object_bytes_ / 2; }
    bool may_be_folded(std::size_t size) const { return size <= max_fold() / fold::factor; }
    readers& readers_of(const object_name& name) {
        if (!readers_.contains(name)) wanted_.push_back(name);
        return readers_[name];
    }

    void trim(stored_journal& journal, const checkpoint_append& append) const {
        if (!append.bytes.empty() || append.begin != journal.begin)
            journal.version = {append.token, next_.epoch};
        journal.trim(append.begin);
    }
    // The longest tail comes first. The others keep their order, since neighbours move together.
    void plan_appends(std::map<std::uint32_t, checkpoint_append>& appends,
                      const lost_objects& lost) {
        std::vector<planned_append> all;
        for (auto& [group, append] : appends) {
            if (append.bytes.empty()) continue;
            std::vector<extent>& extents = share_.journals.at(group).extents;
            all.push_back({&extents, &append.bytes,
                           fold::tail_of(extents, append.bytes.size(), max_fold(), lost)});
            budget_ += 2 * append.bytes.size();
        }
        std::ranges::rotate(all, std::ranges::max_element(all, {}, &planned_append::tail));
        for (const auto& [extents, bytes, tail] : all) {
            if (tail != 0 && moved_ < budget_) {
                plan(folds_.emplace_back(*extents, tail, std::move(*bytes)));
            } else {
                packer& to = may_be_folded(bytes->size()) ? transient_ : lasting_;
                to.append(std::move(*bytes), *extents);
            }
        }
    }
    void plan(fold& next) {
        moved_ += next.tail_bytes();
        for (const extent& each : next.tail()) {
            std::vector<fold*>& folds = readers_of(each.object).folds;
            if (folds.empty() || folds.back() != &next) folds.push_back(&next);
            live_.at(each.object) -= each.size;
            folded_.insert(&each);
        }
    }
    // After a rescale many objects are mostly others', so an epoch moves only a share of them.
    void plan_compaction(const lost_objects& lost) {
        // Journals hold dead records too, so an idle epoch leaves at most a quarter of dead bytes.
        const bool is_idle = has_journals() && budget_ == object_bytes_;
        const std::uint64_t least_quarters = is_idle ? 3 : 2;
        std::set<object_name> moving;
        for (const auto& [name, size] : live_) {
            if (size == 0 || 4 * size >= least_quarters * share_.objects.at(name).size) continue;
            if (has_journals() && cache_.half_dead_for(name, next_.epoch) < grace_epochs) continue;
            if (moved_ >= budget_ || lost.contains(name)) continue;
            moved_ += size;
            moving.insert(name);
            readers_of(name);
        }
        manifest::for_each_extent(share_, [&](auto, extent& each) {
            if (each.size != 0 && moving.contains(each.object) && !folded_.contains(&each))
                readers_.at(each.object).moved.push_back(&each);
        });
    }

    void read(const object_name& name, object_io& io) {
        if (const std::string* value = cache_.find(name))
            hand_out(name, value);
        else
            io.get(name, share_.objects.at(name));
    }
    /// `value` is null if the object is lost.
    void hand_out(const object_name& name, const std::string* value) {
        const readers waiting = std::move(readers_.extract(name).mapped());
        for (fold* each : waiting.folds) each->on_object(name, value, lasting_);
        if (value == nullptr) return;
        for (extent* each : waiting.moved) {
            const auto part = bytes_of(*value).subspan(each->offset, each->size);
            lasting_.add({part.begin(), part.end()}, *each);
        }
    }
    void store(packer& from, object_io& io) {
        packer::object made = from.pack(next_);
        if (has_journals() && may_be_folded(made.smallest_extent)) cache_.insert(next_, made.value);
        share_.objects[next_] = io.put(next_, std::move(made.value));
        ++next_.part;
    }

    manifest& share_;
    object_cache& cache_;
    object_name next_;
    std::size_t object_bytes_;
    /// Bytes that are soon replaced or folded have objects of their own, which then die whole.
    packer transient_{object_bytes_}, lasting_{object_bytes_};
    std::map<object_name, std::uint64_t> live_; ///< without this epoch's bytes, and folded ones
    std::uint64_t budget_ = 0, moved_ = 0;
    std::deque<fold> folds_;
    std::set<const extent*> folded_;
    std::map<object_name, readers> readers_; ///< until the object is read
    std::deque<object_name> wanted_;
};

} // namespace joinery::stream::detail::checkpointing
