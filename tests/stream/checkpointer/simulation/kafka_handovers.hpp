// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../support/journal_keeper.hpp"
#include "kafka_links.hpp"

#include <array>
#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

namespace checkpointer_simulation {

/// Key groups move between outboxes every few seconds, and workers hear of it late. Without a
/// checkpointer, rivals meet in Kafka far more often than in a `world`.
class kafka_handovers {
public:
    kafka_handovers(stage& on, bool is_mixed) : on_(on), is_mixed_(is_mixed) {
        for (std::uint32_t group = 0; group < groups; ++group) job_.journals[group] = {};
        for (auto& each : workers_) each = start_worker();
    }

    void play() {
        begin_generation();
        for (; on_.now() < 40s; step()) {
            if (on_.one_in(40)) begin_generation();
            if (on_.one_in(80)) disturb();
            if (on_.one_in(4)) commit_epoch();
        }
        for (; sink_->size() < rows_; step()) expect(on_.now() < 70s, "rows never arrive");
    }

private:
    static constexpr std::uint32_t groups = 6;

    struct worker {
        stream::keyed_state state;
        stream::outbox<outbox_row> output{state};
        std::unique_ptr<sink_link> link;
        std::uint64_t generation = 0; ///< that it has restored
        millis frozen_until{0};
        millis hears_at{0}; ///< of the newest generation
    };
    struct reporter {
        std::uint64_t newest;

        void confirm_restore(std::uint64_t) const {}
        void confirm_commit(std::uint64_t, std::uint64_t) const {}
        void fail(std::uint64_t generation, const std::string& reason) const {
            expect(generation < newest, reason.c_str());
        }
    };

    std::unique_ptr<worker> start_worker() {
        auto started = std::make_unique<worker>();
        started->link = link_to(on_, kafka_, is_mixed_);
        return started;
    }
    void disturb() {
        std::unique_ptr<worker>& victim = workers_.at(on_.below(workers_.size()));
        if (on_.one_in(4))
            dead_.push_back(std::exchange(victim, start_worker()));
        else
            victim->frozen_until = on_.now() + on_.between(0ms, 6s);
        begin_generation();
    }
    void begin_generation() {
        restore_ = job_.next_generation();
        for (std::size_t& owner : owners_) {
            if (on_.one_in(3)) owner = on_.below(workers_.size());
            if (on_.now() < workers_.at(owner)->frozen_until) owner = on_.below(workers_.size());
        }
        for (const auto& each : workers_)
            each->hears_at = on_.now() + on_.between(0ms, on_.one_in(4) ? 2s : 100ms);
    }
    void restore(std::size_t index) {
        worker& member = *workers_.at(index);
        keyed_support::restore_event event = restore_;
        const auto is_foreign = [&](const auto& each) { return owners_.at(each.first) != index; };
        std::erase_if(event.journals, is_foreign);
        std::erase_if(event.groups, is_foreign);
        member.generation = event.generation;
        if (event.groups.empty()) return member.output.suspend();
        job_.restore(member.state, event);
        member.output.restore(event);
    }

    void commit_epoch() {
        std::map<std::size_t, worker*> members;
        for (const std::size_t owner : owners_) members[owner] = workers_.at(owner).get();
        for (const auto& [_, each] : members)
            if (each->generation != job_.generation || !each->output.is_restored()) return;
        for (std::uint32_t group = 0; group < groups; ++group)
            for (std::size_t count = on_.below(3); count > 0; --count)
                members.at(owners_.at(group))
                    ->output.emit(group, {emitted_.at(group)++, {}, {"rows", rows_++}});
        keyed_support::appends all;
        for (const auto& [_, each] : members) all.merge(each->state.seal(job_.epoch + 1));
        job_.commit(all);
        for (const auto& [_, each] : members) {
            each->state.commit(job_.epoch);
            each->output.commit(job_.epoch);
        }
    }
    void step() {
        on_.advance(50ms);
        reporter to{job_.generation};
        for (std::size_t index = 0; index < workers_.size(); ++index) {
            worker& each = *workers_.at(index);
            if (on_.now() < each.frozen_until) continue;
            each.link->advance(each.output);
            each.output.report_to(to);
            if (each.generation != job_.generation && on_.now() >= each.hears_at) restore(index);
        }
    }

    stage& on_;
    bool is_mixed_;
    std::shared_ptr<slotted_sink> sink_ =
        std::make_shared<slotted_sink>([](const epoch_name&) { return true; });
    std::shared_ptr<kafka_model> kafka_ = std::make_shared<kafka_model>(on_, sink_);
    keyed_support::journal_keeper job_;
    keyed_support::restore_event restore_;
    std::array<std::unique_ptr<worker>, 3> workers_;
    std::vector<std::unique_ptr<worker>> dead_; ///< the model knows owners by their address
    std::array<std::size_t, groups> owners_{};
    std::array<std::uint64_t, groups> emitted_{};
    std::uint64_t rows_ = 0;
};

} // namespace checkpointer_simulation
