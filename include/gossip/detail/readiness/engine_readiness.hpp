// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "catch_up.hpp"

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

namespace joinery::gossip::detail {

/// Runs catch_up for a bare engine. Replicas, workers and checkpointers make no request, since they
/// have their own rules.
///
/// State      the request; the wait, while it lasts; whether the engine started empty.
/// Invariant  without a request, it changes nothing in the engine.
template <class Void = void> // so that only a program with an engine compiles it
class engine_readiness {
public:
    struct request {
        std::size_t expected = 0;
        bool has_presence = false;
    };

    bool is_caught_up(const engine_parts& core) const { return !wait_ || wait_->is_done(core); }

    void begin(engine_parts& core, request asked) {
        request_ = asked;
        wait_.emplace(core, asked.expected, is_blank_, asked.has_presence, /*is_replica=*/false);
    }
    /// Seeds that come before the first tick count like those of the configuration.
    void await_seeds(engine_parts& core, const std::vector<std::string>& seeds) {
        if (!request_) return;
        core.peers.settings.seeds = seeds;
        begin(core, *request_);
    }
    /// The state is about to be replaced, and the new one may be older.
    void on_restore(engine_parts& core) {
        is_blank_ = true;
        if (request_) begin(core, *request_);
    }
    /// The program has loaded a stored state.
    void on_load(engine_parts& core) {
        is_blank_ = false;
        if (wait_) core.behind &= static_cast<std::uint8_t>(~standing::blank);
    }

    /// To be called after each datagram and tick.
    void attend(engine_parts& core, state_port& state, bool is_tick) noexcept {
        if (!wait_) return;
        const bool is_turn = is_tick && core.peers.now() >= next_turn_;
        if (is_turn) next_turn_ = core.peers.now() + core.peers.settings.interval;
        try {
            wait_->attend(core, state, is_turn);
            if (!wait_->is_done(core)) return;
            core.peers.tell(event_kind::caught_up);
            wait_.reset();
            is_blank_ = false;
        } catch (...) {
            core.recover(state);
        }
    }

private:
    std::optional<request> request_;
    std::optional<catch_up<Void>> wait_;
    time_point next_turn_ = (time_point::min)();
    bool is_blank_ = true;
};

} // namespace joinery::gossip::detail
