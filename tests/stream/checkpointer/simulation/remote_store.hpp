// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "oracle.hpp"

#include <stream/checkpoint_store.hpp>
#include <testing/memory_store.hpp>

namespace checkpointer_simulation {

/// A memory_store at a distance: requests and answers are late, overtake each other or get lost.
class remote_store {
public:
    using request = stream::checkpoint_request;
    using reply = std::function<void(request)>;

    static constexpr millis longest_delay = 5s;

    remote_store(stage& on, oracle& judge) : on_(on), judge_(judge), store_(on.random.next()) {}

    millis latency = 30ms;   ///< the most, each way
    std::size_t mishaps = 0; ///< of each kind, in 100 requests
    std::uint64_t trace = 0; ///< digests each write and its time

    void send(request asked, bool is_reachable, reply answer) {
        on_.after(
            delay(), [=, this, asked = std::move(asked), answer = std::move(answer)]() mutable {
                serve(asked, is_reachable);
                on_.after(delay(), [done = std::move(asked), to = std::move(answer)]() mutable {
                    to(std::move(done));
                });
            });
    }

    std::unique_ptr<testing::memory_store> clone() {
        auto copy = std::make_unique<testing::memory_store>(on_.random.next());
        store_.for_each("", [&](storage::entry& each) { copy->put(each.key, each.value); });
        return copy;
    }
    /// The object vanishes, until an operator puts it back from a backup.
    void lose(const std::string& key, millis length) {
        const std::optional<std::string> value = store_.get(key).value;
        if (!value) return;
        store_.erase(key);
        on_.after(length, [=, this] {
            if (judge_.is_present(key)) store_.put(key, *value);
        });
    }
    /// Returns false if the checkpoint lacks an object at the moment.
    bool roll_back(std::uint64_t epoch) {
        stream::checkpoint_store checkpoints(store_, "job");
        if (!checkpoints.verify(std::to_string(epoch)).empty()) return false;
        checkpoints.roll_back(std::to_string(epoch));
        const auto value = store_.get(judge_.keys.of_head()).value;
        judge_.on_head(stream::detail::checkpointing::decode_head(value.value()));
        return true;
    }

private:
    using fault = testing::memory_store::fault;

    bool happens(const char* what) {
        if (on_.below(100) >= mishaps) return false;
        ++on_.seen[what];
        return true;
    }
    millis delay() { return on_.between(0ms, happens("slow request") ? 1s : latency); }

    void serve(request& asked, bool is_reachable) {
        if (!is_reachable || happens("refused request")) return fail(asked, fault::unavailable);
        if (happens("lost reply"))
            apply_unseen(asked);
        else if (happens("late request"))
            on_.after(on_.between(0ms, on_.one_in(2) ? 200ms : longest_delay),
                      [this, asked] { apply_unseen(asked); });
        else if (!happens("lost request"))
            return apply(asked);
        fail(asked, fault::lost_request);
    }
    void fail(request& asked, fault how) {
        store_.inject(how);
        asked.perform(store_);
    }
    void apply_unseen(request copy) {
        apply(copy);
        if (copy.key == judge_.keys.of_head() && copy.expect && copy.result.ok())
            ++on_.seen["head written unbeknown"];
    }
    void apply(request& asked) {
        asked.perform(store_);
        if (asked.result.outcome == storage::outcome::conflict) ++on_.seen["conflict"];
        if (!asked.result.ok()) return;
        if (asked.what == request::kind::erase)
            for (const std::string& key : asked.keys) judge_.on_erase(key);
        if (asked.what != request::kind::put) return;
        const std::string& value = asked.value.value();
        trace = wire::mix(trace + static_cast<std::uint64_t>(on_.now().count()),
                          wire::content_hash64(std::as_bytes(std::span(value))));
        if (asked.key == judge_.keys.of_head())
            judge_.on_head(stream::detail::checkpointing::decode_head(value));
        else if (asked.key.starts_with(judge_.keys.of_objects()))
            judge_.on_put(asked.key, value);
    }

    stage& on_;
    oracle& judge_;
    testing::memory_store store_;
};

} // namespace checkpointer_simulation
