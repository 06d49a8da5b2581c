// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "oracle.hpp"

namespace checkpointer_simulation {

using record = std::pair<std::string, std::uint64_t>; ///< input and offset

/// A transactional sink that fences nobody, and notices each record that comes twice or is lost.
class sink {
public:
    explicit sink(const oracle& judge) : judge_(judge) {}

    std::size_t size() const { return output_.size(); }

    void prepare(std::uint32_t group, const epoch_name& name, std::vector<record> records) {
        expect(prepared_.emplace(id(group, name), std::move(records)).second,
               "two transactions have one name");
    }
    void commit(std::uint32_t group, const epoch_name& name) {
        if (judge_.is_undone(name) || !committed_.emplace(group, name).second) return;
        expect(judge_.is_committed(name), "the output of an open epoch is visible");
        const auto found = prepared_.extract(id(group, name));
        expect(!found.empty(), "a committed transaction had been aborted");
        for (const record& each : found.mapped())
            expect(output_.emplace(each, name).second, "a record is in the sink twice");
    }
    /// After a rollback, the operator deletes the output that will come again.
    void drop_undone() {
        std::erase_if(output_, [&](const auto& each) { return judge_.is_undone(each.second); });
    }
    /// Aborts each prepared transaction for which is_chosen(group, generation) holds.
    std::size_t abort_if(auto is_chosen) {
        return std::erase_if(prepared_, [&](const auto& each) {
            const auto& [group, name] = each.first;
            if (!is_chosen(group, name.first)) return false;
            expect(!judge_.is_committed(name) || judge_.is_undone(name),
                   "the output of a committed epoch is lost");
            return true;
        });
    }

private:
    using id = std::pair<std::uint32_t, epoch_name>;

    const oracle& judge_;
    std::map<id, std::vector<record>> prepared_;
    std::set<id> committed_;
    std::map<record, epoch_name> output_;
};

} // namespace checkpointer_simulation
