// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../stream/partition.hpp"
#include "../stream/worker.hpp"
#include "../stream/worker_options.hpp"
#include "detail/runtime/shared/locked_worker.hpp"
#include "detail/system/task_thread.hpp"
#include "host.hpp"
#include "host_settings.hpp"

#include <chrono>
#include <concepts>
#include <cstdint>
#include <deque>
#include <exception>
#include <map>
#include <memory>
#include <mutex>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

// Qt defines emit as a macro.
#pragma push_macro("emit")
#undef emit

namespace joinery::extras {

/// A stream::worker for a program that has threads, a client of a broker, and an assignment of
/// partitions already.
///
///     assign(p)                    the broker gives a partition; returns where it is to begin
///     process(p, offset, record)   each record that comes
///     emit(sink)                   now and then: writes what has become stable
///     revoke(p)                    the broker takes a partition back
///
/// State      a worker; a thread that runs it on this machine; the steps that no sink has taken
///            yet.
/// Partitions and offsets are integers of any type, as the broker's client has them.
///
/// Invariant  a partition takes no record before assign has said where it begins.
/// Cost       a record: two locks, which others hold for a moment only.
/// Any thread may call any of these. The records of one partition come in order; those that wait in
/// a queue of the program when a partition is revoked must not come later. Signals are the
/// program's.
template <stream::job Job>
class shared_worker {
public:
    using worker = stream::worker<Job>;
    using step = typename worker::step;

    /// Throws what a host throws.
    explicit shared_worker(host_settings settings, const stream::worker_options& options = {},
                           Job what = {}, host_parts parts = {})
        : host_(without_signals(std::move(settings)), std::move(parts)),
          worker_(host_.identity(), options, std::move(what)),
          shared_(worker_) {
        worker_.collect_by_hand();
        thread_.start([this] { run(); });
    }
    shared_worker(const shared_worker&) = delete;
    shared_worker& operator=(const shared_worker&) = delete;
    /// Leaves the cluster, which takes a second or more. Steps that no sink has taken come out
    /// where their partition is counted next.
    ~shared_worker() { thread_.stop(); }

    /// From now on a partition is counted here. Returns the offset at which its records are to
    /// begin: at once, or some seconds later if others must first be found or send its state.
    std::int64_t assign(std::integral auto partition) {
        const auto p = static_cast<std::uint32_t>(partition);
        auto held = shared_.lock();
        if (mine_.insert(p).second) own();
        shared_.changed().wait(held, [&] {
            return thrown_ || worker_.ready(p) || worker_.stopped(p) || !mine_.contains(p);
        });
        check();
        if (const auto why = worker_.stopped(p)) return static_cast<std::int64_t>(why->at.offset);
        if (!worker_.ready(p)) return 0; // revoked meanwhile
        auto& counts = worker_.at(p);
        const std::lock_guard one(table_guard_);
        if (!table_.contains(p)) table_.emplace(p, std::make_shared<counted>(counts));
        return static_cast<std::int64_t>(counts.begin());
    }
    /// Waits for the record that is being processed. What is not stable yet is counted again by the
    /// next owner.
    void revoke(std::integral auto partition) {
        const auto p = static_cast<std::uint32_t>(partition);
        if (const auto its = find(p)) {
            const std::lock_guard one(its->guard);
            const auto held = shared_.lock();
            if (its->counts != nullptr) worker_.collect(*its->counts);
            its->counts = nullptr;
            drop(p);
        } else {
            const auto held = shared_.lock();
            drop(p);
        }
    }

    /// Counts a record, unless it is counted already or its partition is not assigned. While the
    /// disks are behind, it waits for them now and then, for ten seconds at most.
    void process(std::integral auto partition, std::integral auto offset, std::string_view record) {
        const auto at = static_cast<std::uint64_t>(offset);
        use(static_cast<std::uint32_t>(partition), [&](auto& counts) {
            if (counts.takes(at)) counts.process(at, record);
        });
    }
    /// The broker has removed the offsets from `first` to before `end`; see partition::lost.
    void lost(std::integral auto partition, std::integral auto first, std::integral auto end) {
        use(static_cast<std::uint32_t>(partition), [&](auto& counts) {
            counts.lost(static_cast<std::uint64_t>(first), static_cast<std::uint64_t>(end));
        });
    }
    /// A record cannot be read, by anybody: it is a bad record of its partition.
    void unreadable(std::integral auto partition, std::integral auto offset, std::string_view why) {
        use(static_cast<std::uint32_t>(partition),
            [&](auto& counts) { counts.unreadable(static_cast<std::uint64_t>(offset), why); });
    }
    /// Says the offset behind the broker's newest record; the lag is then that of this moment.
    void end_offset(std::integral auto partition, std::integral auto offset) {
        use(static_cast<std::uint32_t>(partition), [&](auto& counts) {
            counts.end_offset(static_cast<std::uint64_t>(offset));
            const auto held = shared_.lock();
            worker_.collect(counts);
        });
    }
    /// Logs a warning about the input of a partition.
    void warn(std::integral auto partition, std::string text) {
        use(static_cast<std::uint32_t>(partition),
            [&](auto& counts) { counts.warn(std::move(text)); });
    }
    /// A partition has no more records, for ever.
    void end(std::integral auto partition) {
        use(static_cast<std::uint32_t>(partition), [](auto& counts) { counts.end(); });
    }

    /// Calls sink(step) for all that has become stable, in order. A step at which it throws comes
    /// again with the next call. If another thread is emitting, this one does not wait.
    template <std::invocable<const step&> Sink>
    void emit(Sink sink) {
        const std::unique_lock one(output_guard_, std::try_to_lock);
        if (!one || (output_.empty() && looked_at_ == shared_.ticks())) return;
        for (;;) {
            if (output_.empty()) {
                looked_at_ = shared_.ticks();
                // Asking for the next steps marks the previous ones as emitted.
                for (step& each : next_steps()) output_.push_back(std::move(each));
                if (output_.empty()) return;
            }
            sink(std::as_const(output_.front()));
            output_.pop_front();
        }
    }

    /// Writes them into a sink such as file_sink: sink.write(step, how).
    template <class Sink, class How>
    void emit(Sink& sink, How how) {
        emit([&](const step& next) { sink.write(next, how); });
    }

    /// As emit, for programs with Qt, where emit is a macro.
    template <std::invocable<const step&> Sink>
    void put_out(Sink sink) {
        emit([&](const step& next) { sink(next); });
    }
    template <class Sink, class How>
    void put_out(Sink& sink, How how) {
        emit([&](const step& next) { sink.write(next, how); });
    }

    /// Returns f(worker) while no other thread uses it.
    template <std::invocable<worker&> F>
    auto locked(F f) {
        const auto held = shared_.lock();
        return f(worker_);
    }

private:
    struct counted {
        explicit counted(stream::partition<Job>& its) : counts(&its) {}
        std::mutex guard;
        stream::partition<Job>* counts; ///< null once it is revoked, or has stopped
    };

    static host_settings without_signals(host_settings given) {
        given.takes_signals = false;
        return given;
    }

    void run() {
        try {
            host_.run(shared_, [this] { return thread_.is_stopping(); });
        } catch (...) {
            const auto held = shared_.lock();
            thrown_ = std::current_exception();
            shared_.changed().notify_all();
        }
    }
    // What ended the thread comes out in those of the program.
    void check() const {
        if (thrown_) std::rethrow_exception(thrown_);
    }

    void own() { worker_.own(std::vector(mine_.begin(), mine_.end())); }
    void drop(std::uint32_t p) {
        const std::lock_guard one(table_guard_);
        table_.erase(p);
        if (mine_.erase(p) != 0) own();
        shared_.changed().notify_all();
    }
    std::shared_ptr<counted> find(std::uint32_t p) {
        const std::lock_guard one(table_guard_);
        const auto at = table_.find(p);
        return at == table_.end() ? nullptr : at->second;
    }

    template <class F>
    void use(std::uint32_t p, F f) {
        const auto its = find(p);
        if (!its) return;
        std::unique_lock one(its->guard);
        if (its->counts == nullptr) return;
        f(*its->counts);
        const auto& counts = *its->counts;
        if (!counts.has_cuts() && !counts.has_events() && !counts.stopped() && !counts.ended())
            return;
        auto held = shared_.lock();
        worker_.collect(*its->counts);
        if (its->counts->stopped()) its->counts = nullptr;
        one.unlock();
        shared_.changed().wait_for(held, std::chrono::seconds(10),
                                   [&] { return thrown_ || !worker_.full(p); });
    }

    std::vector<step> next_steps() {
        const auto held = shared_.lock();
        check();
        return worker_.poll_stable();
    }

    // Locks are taken in this order: counted::guard, that of shared_, table_guard_.
    host host_;
    worker worker_;
    detail::locked_worker<worker> shared_;
    std::set<std::uint32_t> mine_;
    std::exception_ptr thrown_;

    std::mutex table_guard_;
    std::map<std::uint32_t, std::shared_ptr<counted>> table_;

    std::mutex output_guard_;
    std::deque<step> output_;
    std::uint64_t looked_at_ = 0; ///< ticks

    detail::task_thread thread_;
};

} // namespace joinery::extras

#pragma pop_macro("emit")
