// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "keyed_tables.hpp"

#include <stream/outbox.hpp>

namespace checkpointer_simulation {

/// A row has its number within its key group, the epoch that emitted it, and its record.
using outbox_row = std::tuple<std::uint64_t, epoch_name, record>;

/// A sink that compares and sets a key for each slot, and judges each row that it takes.
class slotted_sink {
public:
    explicit slotted_sink(std::function<bool(const epoch_name&)> is_committed)
        : is_committed_(std::move(is_committed)) {}
    explicit slotted_sink(const oracle& judge)
        : slotted_sink([&judge](const epoch_name& name) { return judge.is_committed(name); }) {}

    bool is_away = false;
    std::size_t size() const { return records_.size(); }

    stream::sink_key perform(const stream::live_step<outbox_row>& step) {
        const stream::sink_key& key = slots_[step.slot].first;
        if (step.kind == stream::step_kind::commit && key == step.from) store(step);
        return key;
    }
    /// Without a look at the key.
    void store(const stream::live_step<outbox_row>& step) {
        auto& [key, count] = slots_[step.slot];
        for (const auto& [number, name, what] : step.outputs) {
            expect(is_committed_(name), "a row of an open epoch is visible");
            expect(number == count++, "a group's rows are lost, repeated or out of order");
            expect(records_.insert(what).second, "a record has two rows");
        }
        key = step.to;
    }

private:
    std::function<bool(const epoch_name&)> is_committed_;
    std::map<stream::sink_slot, std::pair<stream::sink_key, std::uint64_t>> slots_;
    std::set<record> records_;
};

using outbox_step = stream::outbox<outbox_row>::step;

/// How one worker reaches the sink.
class sink_link {
public:
    virtual ~sink_link() = default;
    /// Gives the outbox the sink's answers, and takes its further steps.
    virtual void advance(stream::outbox<outbox_row>& output) = 0;
};

/// Steps reach the sink late, also after their worker's death, and they or their answers get lost.
class lossy_link final : public sink_link {
public:
    lossy_link(world& w, std::shared_ptr<slotted_sink> sink) : w_(w), sink_(std::move(sink)) {}

    void advance(stream::outbox<outbox_row>& output) override {
        for (const auto& [asked, key] : std::exchange(answers_, {})) {
            if (key)
                output.answered(asked, *key);
            else if (output.awaits(asked))
                send(asked);
        }
        while (const auto next = output.poll_step()) send(*next);
    }

private:
    void send(const outbox_step& asked) {
        const bool is_calm = w_.now() > 40s;
        const bool is_late = !is_calm && w_.one_in(20), is_lost = !is_calm && w_.one_in(20);
        if (is_late || is_lost || sink_->is_away) {
            w_.after(200ms, [this, asked] { answers_.emplace_back(asked, std::nullopt); });
            if (!is_late) return;
            ++w_.seen["late step"];
            return w_.after(w_.between(0ms, 5s), [this, asked] { sink_->perform(asked); });
        }
        w_.after(w_.between(0ms, 40ms),
                 [this, asked] { answers_.emplace_back(asked, sink_->perform(asked)); });
    }

    world& w_;
    std::shared_ptr<slotted_sink> sink_;
    std::vector<std::pair<outbox_step, std::optional<stream::sink_key>>> answers_;
};

/// Emits a row for each record.
class outbox_rows final : public attachment {
public:
    outbox_rows(world& w, std::unique_ptr<sink_link> link) : w_(w), link_(std::move(link)) {}

    bool restore(checkpointer& with, const checkpointer::restore& from) override {
        if (!restore_.advance(w_, state_, with, from)) return false;
        if (std::exchange(generation_, from.generation) != from.generation) output_.restore(from);
        return output_.is_restored();
    }
    void update(const keyed_record& next) override {
        const epoch_name name{generation_, state_.open_epoch()};
        output_.emit(next.group, {counts_.update(next.group, 0)++, name, next.what});
    }
    void repair(const std::vector<std::uint32_t>& groups) override { state_.repair(groups); }
    void seal(const epoch_name& name, checkpointer::snapshot& into) override {
        into.journals = state_.seal(name.second);
    }
    void commit(std::uint64_t epoch) override {
        state_.commit(epoch);
        output_.commit(epoch);
    }
    bool confirms() const override { return true; }
    void stand_by() override { output_.suspend(); }

    // The answers are taken last, so that the processor sees a finished restore before it is
    // confirmed.
    void step(checkpointer& with) override {
        reporter to{with, *this};
        output_.report_to(to);
        link_->advance(output_);
        expect(!output_.poll_warning(), "a sound job is warned of repeated output");
    }

private:
    struct reporter {
        checkpointer& with;
        outbox_rows& of;

        void confirm_restore(std::uint64_t) const {} // the processor does
        void confirm_commit(std::uint64_t generation, std::uint64_t epoch) const {
            with.confirm_commit(generation, epoch);
        }
        void fail(std::uint64_t generation, const std::string& reason) const {
            expect(generation < of.w_.stored().generation, reason.c_str());
            ++of.w_.seen["outdated outbox"];
            throw failure(reason);
        }
    };

    world& w_;
    std::unique_ptr<sink_link> link_;
    stream::keyed_state state_{{.max_pending_bytes = 4096}};
    stream::keyed_table<int, std::uint64_t> counts_ = state_.table<int, std::uint64_t>(1);
    stream::outbox<outbox_row> output_{state_};
    paced_restore restore_;
    std::uint64_t generation_ = 0;
};

inline std::shared_ptr<slotted_sink> attach_outboxes(world& w) {
    auto sink = std::make_shared<slotted_sink>(w.around.judge);
    w.around.attach = [&w, sink] {
        return std::make_unique<outbox_rows>(w, std::make_unique<lossy_link>(w, sink));
    };
    return sink;
}

} // namespace checkpointer_simulation
