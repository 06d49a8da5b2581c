// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "object_io.hpp"

#include <deque>
#include <map>
#include <utility>

namespace joinery::stream::detail::checkpointing {

/// Verifies a member's objects in the background, so that damage is found while the processor still
/// has the state.
///
/// Invariant  only objects of the member's last stored share count as lost. Cleanup may have erased
///            any other.
/// Cost       one object each verify_interval. After damage it reads all without a pause, since an
///            expiry rule takes many at once.
class scrubber {
public:
    scrubber(context& shared, const head& current)
        : context_(shared),
          io_(shared, current),
          next_read_(shared.now + shared.options.verify_interval) {}

    const std::map<object_name, object_info>& objects() const { return objects_; }
    const lost_objects& lost() const { return lost_; }
    /// Whether there is something to repair, or more damage is being looked for.
    bool has_damage() const { return !lost_.empty() || is_urgent_; }

    bool awaits_head() const { return io_.awaits_head(); }

    /// Precondition: all objects of the share are stored.
    void watch(const manifest& share) {
        objects_ = share.objects;
        std::erase_if(lost_, [&](const auto& each) { return !objects_.contains(each.first); });
    }
    /// Takes the result of any read, also that of a restore or a compaction.
    void on_object(const object_io::fetched& object) {
        if (object.value || !objects_.contains(object.name)) {
            lost_.erase(object.name);
        } else if (lost_.emplace(object.name, object.fault).second && !is_urgent_) {
            is_urgent_ = true;
            begin_pass();
            std::erase(pass_, object.name);
        }
    }
    void verify_now(const object_name& name) {
        if (objects_.contains(name) && !lost_.contains(name) && io_.has_room())
            io_.get(name, objects_.at(name));
    }
    void answered(request done) {
        if (!io_.awaits(done)) return;
        if (const auto object = io_.answered(std::move(done))) on_object(*object);
    }

    void advance() {
        if (is_urgent_) {
            while (io_.has_room() && !pass_.empty()) read_next();
            is_urgent_ = !io_.is_idle();
        } else if (io_.is_idle() && context_.now >= next_read_) {
            while (io_.is_idle() && !pass_.empty()) read_next();
            next_read_ = context_.now + context_.options.verify_interval;
        }
        while (!pass_.empty() && !objects_.contains(pass_.front())) pass_.pop_front();
        if (pass_.empty() && !is_urgent_) begin_pass();
        io_.send_due();
    }
    void report_damage() {
        if (lost_.empty()) return context_.resolve("object_damaged");
        context_.report("object_damaged", lost_.begin()->second);
    }

private:
    void begin_pass() {
        pass_.clear();
        for (const auto& each : objects_) pass_.push_back(each.first);
    }
    void read_next() {
        const auto found = objects_.find(pop_front(pass_).value());
        if (found != objects_.end()) io_.get(found->first, found->second);
    }

    context& context_;
    object_io io_;
    std::map<object_name, object_info> objects_;
    lost_objects lost_;
    std::deque<object_name> pass_; ///< the objects that have yet to be read, oldest first
    time_point next_read_;
    bool is_urgent_ = false;
};

} // namespace joinery::stream::detail::checkpointing
