// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../watch_handle.hpp"
#include "backlog.hpp"

#include <memory>
#include <utility>

namespace joinery::gossip::detail {

/// A watch whose callback runs inside poll_event().
template <class State, class Select>
class polled_watch final : public backlog<State, Select>, public subscription {
    using field_mirror = mirror<typename backlog<State, Select>::field>;

public:
    using backlog<State, Select>::backlog;

    static watch_handle start(watch_list<State>& list, const State& now, Select select,
                              typename field_mirror::callback f, const watch_options& options) {
        const auto made = std::make_shared<polled_watch>(std::move(select), options.max_backlog);
        made->mirror_ = made->begin(list, now, std::move(f), options);
        list.add(made);
        return watch_handle(made);
    }

    bool poll(const State& now) override {
        const auto kept = mirror_; // the callback may cancel
        bool has_worked = false;
        while (mirror_ && (kept->step() || this->move_to(*kept, now))) has_worked = true;
        return has_worked;
    }
    bool has_ended() const override { return !mirror_; }
    void cancel() noexcept override { mirror_.reset(); }
    bool is_active() const override { return !has_ended(); }

private:
    std::shared_ptr<field_mirror> mirror_;
};

} // namespace joinery::gossip::detail
