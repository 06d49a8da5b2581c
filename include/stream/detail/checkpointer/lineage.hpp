// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "head.hpp"

#include <algorithm>
#include <cstdint>

namespace joinery::stream::detail::checkpointing {

/// Names a series of generations in which journals have only grown and been trimmed, as far as this
/// worker can prove it. A rollback, or a store that has gone back, gives an offset other bytes.
class lineage {
public:
    /// The proof needs a head of which the next one still lists the last commit. So the leader
    /// announces a head after this many epochs, which is half of that list.
    static constexpr std::uint64_t announced_epochs = 8;

    explicit lineage(crdt::replica_id worker) : worker_(worker) {}

    /// 0 for a generation of an earlier lineage. A state may outlive its checkpointer, so no two
    /// runs use one name.
    std::uint64_t of(std::uint64_t generation) const {
        return generation < first_ ? 0 : wire::mix(worker_.value, first_) | 1U;
    }
    /// `known_epoch` is the last commit that the worker had heard of before the next head. Returns
    /// whether the lineage continues.
    bool on_generation(const head& former, std::uint64_t known_epoch, const head& next) {
        const bool continues = descends_from(former, known_epoch, next);
        if (!continues) first_ = next.generation;
        return continues;
    }

private:
    static bool has_append_of(std::uint64_t token, const head& next) {
        return std::ranges::any_of(next.latest().journals, [&](const auto& each) {
            return each.second.version.token == token;
        });
    }
    static bool descends_from(const head& former, std::uint64_t known_epoch, const head& next) {
        if (former.history.empty() || next.last_rollback != former.last_rollback) return false;
        // A notice has only the numbers of a commit, which a store that has gone back uses again.
        const bool has_only_notices = known_epoch > former.epoch && !former.has_committed();
        if (has_only_notices && !has_append_of(former.token(), next)) return false;
        const byte_string last_commit = wire::encode_nested(former.history.front());
        return std::ranges::any_of(next.history, [&](const epoch_record& each) {
            return wire::encode_nested(each) == last_commit;
        });
    }

    crdt::replica_id worker_;
    std::uint64_t first_ = 0; ///< generation
};

} // namespace joinery::stream::detail::checkpointing
