// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../watch_options.hpp"
#include "../watch/backlog.hpp"
#include "change_queue.hpp"
#include "presence_fields.hpp"

#include <cstddef>
#include <functional>
#include <memory>
#include <utility>

// A watch of a presence field hears the reader's table, and not the deltas of the field.
namespace joinery::gossip::detail {

template <presence_field Field>
class mirror<Field> {
public:
    using callback = std::function<void(const typename Field::change&)>;
    using queue = change_queue<typename Field::key_type, typename Field::mapped_type>;

    mirror(callback f, const watch_options& options)
        : callback_(std::move(f)), on_resync_(options.on_resync) {}

    bool is_broken() const { return false; }
    void load(typename queue::batch next) {
        batch_ = std::move(next);
        delivered_ = 0;
    }
    bool step() {
        if (std::exchange(batch_.has_skipped, false) && on_resync_)
            on_resync_();
        else if (delivered_ < batch_.changes.size())
            callback_(*std::exchange(batch_.changes[delivered_++], nullptr));
        else
            return false;
        return true;
    }

private:
    callback callback_;
    std::function<void()> on_resync_;
    typename queue::batch batch_;
    std::size_t delivered_ = 0;
};

template <class State, class Select>
    requires presence_field<selected_field<State, Select>>
class backlog<State, Select> : public watcher<State> {
public:
    using field = selected_field<State, Select>;

    backlog(Select select, std::size_t room)
        : select_(std::move(select)),
          queue_(std::make_shared<typename mirror<field>::queue>(room)) {}

    std::shared_ptr<mirror<field>> begin(watch_list<State>& list, const State& now,
                                         typename mirror<field>::callback f,
                                         const watch_options& options) {
        list.presence.keeper_of(select_, now).table.listen(queue_, options.initial);
        return std::make_shared<mirror<field>>(std::move(f), options);
    }
    bool has_news() const { return !queue_->empty(); }
    void record(const state_change<State>*) noexcept override {}
    bool move_to(mirror<field>& to, const State&) {
        if (!has_news()) return false;
        to.load(queue_->take());
        return true;
    }

private:
    Select select_;
    std::shared_ptr<typename mirror<field>::queue> queue_;
};

} // namespace joinery::gossip::detail
