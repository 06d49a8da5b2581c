// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../component/locked_component.hpp"
#include "../status/checkpointer_status.hpp"
#include "checkpointer_thread.hpp"
#include "deadline.hpp"
#include "host_thread.hpp"
#include "locked_copy_source.hpp"
#include "loop_mutex.hpp"
#include "store_threads.hpp"

#include <algorithm>
#include <atomic>
#include <charconv>
#include <chrono>
#include <condition_variable>
#include <cstddef>
#include <cstdint>
#include <cstdlib>
#include <exception>
#include <functional>
#include <memory>
#include <mutex>
#include <optional>
#include <span>
#include <stdexcept>
#include <string>
#include <string_view>
#include <thread>
#include <utility>
#include <vector>

namespace joinery::extras::detail {

/// Invariant  locks are taken in the order of the members. inbox_guard_ is held only for moments,
///            and core_guard_ never during a callback, the logger's included.
class checkpointer_loop final : public checkpointer_thread, host_thread, locked_component {
public:
    checkpointer_loop(host& machine, bool has_journals, opener open)
        : host_thread(nullptr, &machine), store_([&machine] { machine.wake(); }) {
        machine.check_options();
        const auto deadline = deadline_in(machine.settings().wait_for_store);
        const std::size_t connections = has_journals ? store_threads::max_connections : 3;
        for (std::size_t index = 0; index < connections; ++index) {
            auto store = connect(open, deadline);
            if (!store) throw std::invalid_argument("checkpointer: open() has returned no store");
            if (!store->capabilities().keeps_acknowledged)
                throw std::invalid_argument("checkpointer: this store may lose acknowledged "
                                            "writes; use SQLite, PostgreSQL or S3");
            max_value_ = store->capabilities().max_value;
            store_.start(index, std::move(store));
        }
    }

    stream::checkpointer_options fitted(stream::checkpointer_options options) const override {
        options.object_bytes = (std::min)(options.object_bytes, max_value_);
        if (options.has_journals && !options.warm_up_timeout)
            options.warm_up_timeout = warm_up_from_environment();
        return options;
    }
    void run(checkpointer_port& port, bool is_suspended) override {
        port_ = &port;
        if (copy_source* source = port.source_of_copies()) copies_.emplace(*this, *source);
        is_suspended_ = is_suspended;
        start(*this, "checkpointer_failed", [this](const std::exception_ptr& failure) {
            {
                const std::lock_guard held(core_guard_);
                failure_ = failure;
                publish();
            }
            announce();
        });
    }
    void resume() override {
        if (is_suspended_.exchange(false)) host_.wake();
    }
    void close() override {
        on_ready(nullptr);
        join();
    }

    void post(std::function<void()> call) override {
        {
            const std::lock_guard held(inbox_guard_);
            inbox_.push_back(std::move(call));
        }
        host_.wake();
    }
    void poll(seconds timeout, containers::function_ref<bool()> take) override {
        if (!is_ready_ && timeout <= seconds::zero()) return;
        for (const auto deadline = deadline_in(timeout); wait_until_ready(deadline);) {
            const std::lock_guard held(core_guard_);
            if (failure_) std::rethrow_exception(failure_);
            make_calls();
            const std::exception_ptr refusal = std::exchange(refusal_, nullptr);
            const bool has_taken = !refusal && take();
            is_announced_ = false;
            publish();
            if (is_ready_) host_.wake(); // to announce the next one
            if (refusal) std::rethrow_exception(refusal);
            if (has_taken) return;
        }
    }
    void call_until(seconds timeout, containers::function_ref<bool()> f) override {
        for (const auto deadline = deadline_in(timeout);;) {
            std::unique_lock core(core_guard_);
            if (failure_) std::rethrow_exception(failure_);
            make_calls();
            if (f()) return host_.wake();
            std::unique_lock inbox(inbox_guard_);
            core.unlock();
            const auto has_turned = [this, seen = turns_] { return turns_ != seen; };
            if (!turned_.wait_until(inbox, deadline, has_turned)) return;
        }
    }
    void on_ready(std::function<void()> f) override {
        const std::lock_guard held(callback_guard_);
        callback_ = f ? std::make_shared<std::function<void()>>(std::move(f)) : nullptr;
        is_announced_ = false;
        host_.wake();
    }
    void set_wakeup(std::shared_ptr<wakeup> processor) override {
        const std::lock_guard held(core_guard_);
        processor_ = std::move(processor);
    }
    stream::checkpointer_status job_status() override {
        const std::lock_guard held(core_guard_);
        return port_->status();
    }
    copy_source* source_of_copies() override { return copies_ ? &*copies_ : nullptr; }

private:
    using clock = std::chrono::steady_clock;

    static std::optional<gossip::duration> warm_up_from_environment() {
        const std::string name = "JOINERY_CHECKPOINTER_WARM_UP_SECONDS";
        const char* const found = std::getenv(name.c_str());
        const std::string_view text = found != nullptr && *found != '\0' ? found : "0";
        std::uint32_t count = 0;
        const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), count);
        if (error != std::errc() || end != text.data() + text.size() || count > 86'400)
            throw std::invalid_argument("checkpointer: " + name + " is a number from 0 to 86400");
        if (count == 0) return std::nullopt;
        return std::chrono::seconds(count);
    }
    std::shared_ptr<storage::key_value> connect(opener open, clock::time_point deadline) const {
        for (;; std::this_thread::sleep_for(std::chrono::seconds(1))) {
            try {
                return open();
            } catch (const storage::store_error&) {
                throw;
            } catch (const std::runtime_error& failed) {
                if (clock::now() >= deadline) throw;
                host_.log(log_level::warning, "store_unavailable",
                          std::string("the checkpoint store cannot be opened: ") + failed.what() +
                              "; retrying");
            }
        }
    }

    // The host's calls
    access hold() override { return {core_guard_.lock_for_loop(), port_->component()}; }
    gossip::receipt receive(const std::string& from, std::span<const std::byte> datagram,
                            gossip::time_point now) override {
        return is_suspended_ ? gossip::receipt() : hold()->receive(from, datagram, now);
    }
    gossip::time_point next_deadline() override {
        return is_suspended_ ? (gossip::time_point::max)() : hold()->next_deadline();
    }
    std::optional<gossip::outgoing> poll_outgoing(datagram_buffer& buffer) override {
        return is_suspended_ ? std::nullopt : hold()->poll_outgoing(buffer);
    }
    void tick(gossip::time_point now) override {
        bool has_signal = false;
        life_.change([&](lifecycle::stage& stage) {
            stage.has_started = true;
            has_signal = stage.signal != 0;
        });
        if (has_signal) resume();
        std::vector<stream::checkpointer_log_entry> entries;
        {
            const access core = hold();
            make_calls();
            if (is_suspended_) return;
            if (has_signal) port_->stop();
            for (auto& done : store_.take_answers()) port_->answered(std::move(done));
            core->tick(now);
            while (auto next = port_->poll_request()) store_.push(std::move(*next));
            while (auto next = port_->poll_log()) entries.push_back(std::move(*next));
            publish();
        }
        for (auto& each : entries)
            host_.log(each.is_problem ? log_level::warning : log_level::info, each.event,
                      std::move(each.message));
        announce();
    }
    std::vector<stream::job_wait> waits() override { return checkpointer_waits(job_status()); }
    /// No peer needs this worker to linger: all that lasts is in the store.
    bool has_live_peer() override { return false; }

    // These two need core_guard_.
    void make_calls() {
        std::unique_lock held(inbox_guard_);
        const auto taken = std::exchange(inbox_, {});
        held.unlock();
        for (const auto& call : taken) {
            try {
                call();
            } catch (...) {
                if (!refusal_) refusal_ = std::current_exception();
            }
        }
    }
    void publish() {
        const bool is_ready = failure_ || refusal_ || port_->can_poll();
        if (!is_ready) is_announced_ = false;
        std::unique_lock held(inbox_guard_);
        is_ready_ = is_ready;
        ++turns_;
        held.unlock();
        turned_.notify_all();
        if (is_ready) became_ready_.notify_all();
        const bool has_copy_work = copies_ && copies_->publish();
        if ((is_ready || has_copy_work) && processor_) processor_->notify();
    }

    bool wait_until_ready(clock::time_point deadline) {
        std::unique_lock held(inbox_guard_);
        return became_ready_.wait_until(held, deadline, [this] { return is_ready_.load(); });
    }
    void announce() {
        const std::lock_guard held(callback_guard_);
        const auto f = callback_; // it may replace itself
        auto core = core_guard_.lock_for_loop();
        if (!f || !is_ready_ || is_announced_.exchange(true)) return;
        core.unlock();
        attempt("callback_failed", *f);
    }

    std::recursive_mutex callback_guard_;
    std::shared_ptr<std::function<void()>> callback_;
    std::atomic<bool> is_announced_ = false; ///< since the last poll

    loop_mutex core_guard_;
    checkpointer_port* port_ = nullptr;
    std::optional<locked_copy_source> copies_;
    std::shared_ptr<wakeup> processor_;
    std::exception_ptr refusal_, failure_; ///< of a queued call; of the loop

    std::mutex inbox_guard_;
    std::vector<std::function<void()>> inbox_;
    std::atomic<bool> is_ready_ = false; ///< poll has something
    std::uint64_t turns_ = 0;
    std::condition_variable became_ready_, turned_;

    std::atomic<bool> is_suspended_ = false;
    std::size_t max_value_ = 0;
    store_threads store_;
};

JOINERY_DECL std::unique_ptr<checkpointer_thread>
checkpointer_thread::make(host& machine, bool has_journals, opener open) {
    return std::make_unique<checkpointer_loop>(machine, has_journals, open);
}

} // namespace joinery::extras::detail
