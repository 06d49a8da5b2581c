// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "tasks.hpp"

namespace checkpointer_simulation {

/// Handles a checkpointer's events as the manual says, and checks their order. Restores, snapshots
/// and commits take time.
class processor {
public:
    static constexpr millis period = 50ms;

    processor(stage& on, job& around)
        : on_(on), job_(around), attached_(around.attach ? around.attach() : nullptr) {}

    bool has_exited() const { return has_exited_; }
    void ask_to_stop(checkpointer& with) {
        is_stopping_ = true;
        with.stop();
    }
    void add_input(checkpointer& with, const std::string& name) {
        if (with.status().phase != stream::checkpointer_phase::finished) added_.push_back(name);
        with.add_input(name);
    }
    void fail(checkpointer& with, const char* reason) {
        with.fail(generation_, reason);
        has_failed_ = true;
        restoring_.reset();
    }

    /// Work comes before events, so that a processor that wakes up acts on what it knew before.
    void step(checkpointer& with) try {
        if (is_due(restoring_)) restore(with);
        if (is_due(committing_) && job_.has_sink) commit(with);
        if (tasks_ && !has_failed_) work(with);
        if (attached_) attached_->step(with);
        while (with.can_poll()) {
            expect(!has_exited_, "an event follows the final one");
            std::visit([this](const auto& each) { this->handle(each); }, with.poll().value());
        }
        expect(!with.poll(), "can_poll() misses an event");
    } catch (const attachment::failure& failed) {
        fail(with, failed.what());
    }

private:
    template <class T>
    struct under_way {
        millis due;
        T what;
    };
    template <class T>
    bool is_due(const std::optional<under_way<T>>& it) const {
        return it && it->due <= on_.now();
    }

    bool has_unread_input() const {
        return !std::ranges::all_of(added_,
                                    [&](const auto& name) { return job_.judge.has_read(name); });
    }

    void restore(checkpointer& with) {
        if (!job_.has_sink) return fail(with, "the sink is away");
        if (attached_ && !attached_->restore(with, restoring_->what)) return;
        if (generation_ < job_.judge.stored().generation) ++on_.seen["outdated restore"];
        tasks_.emplace(on_, job_, restoring_->what, attached_.get());
        restoring_.reset();
        with.confirm_restore(generation_);
    }
    void commit(checkpointer& with) {
        const std::uint64_t epoch = std::exchange(committing_, std::nullopt)->what;
        tasks_->commit(epoch);
        if (attached_) attached_->commit(epoch);
        if (!attached_ || !attached_->confirms()) with.confirm_commit(generation_, epoch);
    }
    void work(checkpointer& with) {
        if (!job_.has_sink) return fail(with, "the sink is away");
        if (tasks_->is_broken(period)) return fail(with, "a connection broke");
        if (tasks_->read()) with.request_epoch();
        if (auto made = tasks_->receive())
            saving_ = {on_.now() + job_.snapshot_time, std::move(*made)};
        if (!is_due(saving_)) return;
        if (tasks_->epoch() > begun_) ++on_.seen["submit before begin"];
        job_.judge.on_added({generation_, tasks_->epoch()}, added_);
        if (!with.submit(generation_, tasks_->epoch(), std::move(saving_->what))) {
            expect(generation_ < job_.judge.stored().generation || is_stopping_,
                   "a submission of the present generation is refused");
            ++on_.seen["refused submission"];
        }
        saving_.reset();
    }

    void enter(std::uint64_t generation) {
        expect(generation > generation_, "generations come out of order");
        generation_ = generation;
        has_failed_ = false;
        tasks_.reset();
        restoring_.reset();
        saving_.reset();
        committing_.reset();
    }
    void handle(const checkpointer::restore& told) {
        job_.judge.check(told);
        enter(told.generation);
        begun_ = committed_ = told.epoch;
        const millis usual = job_.restore_time;
        restoring_ = {on_.now() + on_.between(usual * 4 / 5, usual * 6 / 5), told};
    }
    void handle(const checkpointer::standby& told) {
        enter(told.generation);
        if (attached_) attached_->stand_by();
        ++on_.seen["standby"];
    }
    void handle(const checkpointer::begin& told) {
        expect(tasks_ && !has_failed_ && told.generation == generation_, "an untimely `begin`");
        expect(told.epoch == ++begun_, "`begin` skips or repeats an epoch");
        expect(told.damaged_groups.empty() || job_.has_lost_objects,
               "a sound group counts as damaged");
        tasks_->repair(told.damaged_groups);
        tasks_->inject({told.epoch, told.is_last()});
    }
    void handle(const checkpointer::committed& told) {
        expect(tasks_ && told.generation == generation_, "`committed` of another generation");
        expect(std::exchange(committed_, told.epoch) < told.epoch, "`committed` repeats an epoch");
        job_.judge.check(told);
        committing_ = {on_.now() + on_.between(0ms, job_.commit_time), told.epoch};
    }
    void handle(const checkpointer::finished& told) {
        job_.judge.check(told);
        expect(!has_unread_input(), "an added input is dropped without a word");
        has_exited_ = true;
    }
    void handle(const checkpointer::stopped& told) {
        if (told.error.empty())
            expect(is_stopping_, "`stopped` without stop()");
        else
            expect(job_.judge.stored().is_finished && has_unread_input(), told.error.c_str());
        ++on_.seen["stopped"];
        has_exited_ = true;
    }

    stage& on_;
    job& job_;
    std::unique_ptr<attachment> attached_;
    std::uint64_t generation_ = 0, begun_ = 0, committed_ = 0;
    std::vector<std::string> added_;
    std::optional<tasks> tasks_;
    std::optional<under_way<checkpointer::restore>> restoring_;
    std::optional<under_way<checkpointer::snapshot>> saving_;
    std::optional<under_way<std::uint64_t>> committing_;
    bool has_failed_ = false, is_stopping_ = false, has_exited_ = false;
};

} // namespace checkpointer_simulation
