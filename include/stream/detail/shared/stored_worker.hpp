// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../crdt/lattice.hpp"
#include "../../../gossip/storage.hpp"
#include "../../../wire/codec.hpp"
#include "../../progress.hpp"
#include "../worker/checkpoint_index.hpp"
#include "../worker/job_checkpoint.hpp"
#include "../worker/write_queue.hpp"

#include <cstddef>
#include <cstdint>
#include <limits>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace joinery::stream {

/// Whether a record of this name is a worker's.
inline bool is_worker_record(std::string_view name) {
    const auto stem = name.substr(0, name.find_last_not_of('-') + 1);
    return stem == "disk" || stem == "progress" || detail::root_in(name).has_value();
}

namespace detail {

/// The name of a checkpoint's record, whose bytes have the root as their content digest.
inline std::string checkpoint_record(const stable_cut& at) { return record_of(at.root); }

/// The checkpoint that the one with these bytes needs to be restored; offset 0 if there is none.
inline stable_cut checkpoint_before(std::vector<std::byte> bytes) {
    const auto found = job_checkpoint::read(std::move(bytes));
    return found && !found->has_image() ? found->head().before : stable_cut{};
}

/// The track of a live job's checkpoint, and the root in the key whose last mark has made it.
inline std::pair<track, wire::digest> checkpoint_origin(std::vector<std::byte> bytes) {
    const auto found = job_checkpoint::read(std::move(bytes));
    if (!found) return {};
    wire::reader r(found->has_image() ? found->image() : found->increment());
    position{}.read(r);
    wire::digest root;
    root.read(r);
    return {found->head().track, root};
}

} // namespace detail

/// What a worker would find in its records, read without starting one.
///
/// State      the job's progress as it was stored last; the checkpoints of each partition.
/// Cost       all records are decoded once.
template <crdt::join_semilattice Totals>
class stored_worker {
public:
    /// Offsets of one partition in one version of the job.
    struct offsets {
        std::uint64_t committed = 0;      ///< of the newest checkpoint that enough disks have
        std::uint64_t emitted = 0;        ///< up to where the sink has the output
        std::uint64_t here = 0;           ///< of the newest checkpoint that these records restore
        std::optional<std::uint64_t> end; ///< of the input
        bool is_stopped = false;
    };

    explicit stored_worker(const std::vector<gossip::stored_record>& records) {
        for (const auto& each : records)
            if (is_worker_record(each.name) && !(each.readable && load(each)))
                damaged_.push_back(each.name);
    }

    /// The names of the records that cannot be read.
    const std::vector<std::string>& damaged() const { return damaged_; }

    std::map<track, offsets> partitions() const {
        std::map<track, offsets> all;
        for (const auto& [which, stable] : progress_.certificate.entries()) all[which];
        for (const auto& [which, end] : progress_.ends.entries()) all[which].end = end.value();
        for (const auto& [which, why] : progress_.stopped.entries()) all[which].is_stopped = true;
        for (const auto& [which, checkpoints] : index_.tracks())
            if (const auto* newest = newest_of(which)) all[which].here = newest->offset();
        for (auto& [which, its] : all) {
            its.committed = progress_.stable(which).offset;
            its.emitted = progress_.put(which);
        }
        return all;
    }

    /// The join of each partition's newest checkpoint here. Nothing if they hold no Totals.
    std::optional<Totals> totals() const {
        std::map<std::uint32_t, const detail::job_checkpoint*> newest; // tracks ascend by version
        for (const auto& [which, checkpoints] : index_.tracks())
            if (const auto* found = newest_of(which)) newest[which.partition] = found;
        Totals all{};
        for (const auto& [partition, last] : newest) {
            for (const detail::job_checkpoint* each :
                 index_.chain(last->head().track, last->offset())) {
                Totals part{};
                const auto bytes = each->has_image() ? each->image() : each->increment();
                if (!detail::read_totals(bytes, part)) return std::nullopt;
                crdt::merge(all, part);
            }
        }
        return all;
    }

private:
    const detail::job_checkpoint* newest_of(const track& which) const {
        return index_.newest_restorable(which, (std::numeric_limits<std::uint64_t>::max)());
    }
    bool load(const gossip::stored_record& record) {
        if (record.name.starts_with("progress")) {
            progress known;
            if (!wire::detail::decode_stored_nested(record.bytes, known,
                                                    detail::limits_for(record.bytes)))
                return false;
            crdt::merge(progress_, known);
        } else if (const auto root = detail::root_in(record.name)) {
            auto found = detail::job_checkpoint::read(record.bytes);
            if (!found || found->root() != *root) return false;
            if (index_.find_conflict(*found) == nullptr) index_.add(std::move(*found), true);
        } else {
            std::uint64_t disk = 0;
            return wire::decode_nested(record.bytes, disk);
        }
        return true;
    }

    progress progress_;
    detail::checkpoint_index index_;
    std::vector<std::string> damaged_;
};

} // namespace joinery::stream
