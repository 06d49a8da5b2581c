// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "result.hpp"

#include <deque>
#include <set>

namespace gossip_matrix {

/// What one run of a member, from its start to its end, shows of each key.
struct view {
    struct entry {
        write_id shown = 0;  ///< the value that it has now
        write_id newest = 0; ///< the latest write that has had an effect here
    };

    std::size_t node = 0;
    std::size_t zone = 0;
    bool is_other_release = false;
    duration started{};
    bool is_running = true;
    bool is_ready = false;
    std::optional<duration> killed = {};
    std::vector<entry> entries = {};     ///< by key
    std::set<write_id> cancelled = {};   ///< the values that it had when their keys went
    std::vector<write_id> required = {}; ///< by key: what it must have when it turns ready
    std::map<std::size_t, const view*> peers = {}; ///< by node: the runs that it takes for live

    entry of(key_id key) const { return key < entries.size() ? entries[key] : entry{}; }
};

/// All writes, and what the members show of them: it times each delivery, and counts violations.
/// Invariant  a key has one writer. It is removed at most once, by a member that has its last
///            value, and then never written again. So the writes of a key form a chain.
class ledger {
public:
    /// Writes from `begin` on are timed.
    ledger(result& into, duration begin, const member_options& members)
        : result_(into),
          begin_(begin),
          is_causal_(members.causal),
          checks_readiness_(members.replica || members.catch_up) {
        for (const std::string& name : violations) into.totals[name] = 0;
        for (const char* name : {"unsent", "false_deaths", "last_false_death"})
            into.totals[name] = 0;
    }

    /// It lives as long as the ledger.
    view& add_view(view initial) {
        if (checks_readiness_) initial.required = common_writes();
        view& added = views_.emplace_back(std::move(initial));
        latest_[added.node] = &added;
        return added;
    }
    std::size_t view_count() const { return views_.size(); }
    void impair(std::size_t node) { impaired_.insert(node); }
    void mute(std::size_t node) { muted_.insert(node); }

    key_id new_key() {
        last_writes_.push_back(0);
        return last_key();
    }
    key_id last_key() const { return static_cast<key_id>(last_writes_.size() - 1); }
    bool is_removed(key_id key) const { return writes_[last_writes_[key]].removes; }
    bool may_remove(const view& by, key_id key) const {
        return key != 0 && !is_removed(key) && by.of(key).newest == last_writes_[key];
    }

    write_id add_write(const view& by, key_id key, bool removes, duration now) {
        writes_.push_back({now, &by, last_writes_[key], removes});
        measured_writes_ += now >= begin_ ? 1 : 0;
        return last_writes_[key] = static_cast<write_id>(writes_.size() - 1);
    }
    std::size_t measured_writes() const { return measured_writes_; }

    void on_change(view& at, key_id key, write_id shown, duration now) {
        if (at.entries.size() <= key) at.entries.resize(last_writes_.size());
        view::entry& entry = at.entries[key];
        if (shown == 0) at.cancelled.insert(entry.shown);
        entry.shown = shown;
        if (shown == 0 && !is_removed(key)) return count(at, "vanished");
        if (shown != 0 && writes_[entry.newest].removes) {
            // A tombstone hides every value. A causal map may show one whose cancellation it lacks.
            const bool may_show = is_causal_ && !at.cancelled.contains(shown);
            return count(at, may_show ? "reappeared" : "returned");
        }
        // A write also delivers those that it has overwritten.
        const write_id newest = shown != 0 ? shown : last_writes_[key];
        for (write_id each = newest; each > entry.newest; each = writes_[each].previous)
            time_delivery(writes_[each], at, now);
        entry.newest = std::max(entry.newest, newest);
    }

    void on_acknowledged(write_id id, duration now) {
        write& done = writes_[id];
        done.is_acknowledged = true;
        if (done.at >= begin_ && !impaired_.contains(done.by->node)) ack_.add(now - done.at);
    }
    void on_ready(view& at, duration now) {
        at.is_ready = true;
        if (at.started >= begin_) ready_.add(now - at.started);
        for (key_id key = 1; key < at.required.size(); ++key)
            if (!has_effect_of(at, key, at.required[key])) return count(at, "premature");
    }
    void on_left(duration taken) { leave_.add(taken); }

    void on_up(view& at, std::size_t node) { at.peers[node] = latest_.at(node); }
    void on_down(view& at, std::size_t node, duration now) {
        const auto dead = at.peers.extract(node);
        if (dead.empty()) return;
        if (const auto& killed = dead.mapped()->killed) return detect_.add(now - *killed);
        if (!dead.mapped()->is_running || now < begin_) return;
        ++result_.totals["false_deaths"];
        result_.totals["last_false_death"] = in_ms(now - begin_);
    }
    /// Calls f(when it was killed) for each member that takes a killed one for live, unless that
    /// has been started again.
    void for_each_unnoticed_kill(const std::function<void(duration)>& f) const {
        for (const view& each : views_)
            for (const auto& [node, peer] : each.peers)
                if (each.is_running && peer->killed && peer == latest_.at(node)) f(*peer->killed);
    }

    /// Compares what the members that still run show with the last write of each key.
    void close(const std::vector<const view*>& running) {
        for (key_id key = 1; key <= last_key(); ++key) {
            const write& last = writes_[last_writes_[key]];
            const write_id expected = last.removes ? 0 : last_writes_[key];
            const auto agrees = [&](const view* each) { return each->of(key).shown == expected; };
            if (std::ranges::all_of(running, agrees)) continue;
            if (last.by->killed && !last.is_acknowledged)
                ++result_.totals["unsent"];
            else
                ++result_.totals[last.removes ? "undead" : "lost"];
        }
        for (const write& each : writes_)
            if (each.slowest > duration::zero()) to_all_.add(each.slowest);
    }

private:
    /// A member that has just started gets earlier writes by catching up, which `ready` times.
    static constexpr duration start_grace = std::chrono::seconds(2);

    struct write {
        duration at{};
        const view* by = nullptr;
        write_id previous = 0; ///< of the same key
        bool removes = false;
        bool is_acknowledged = false;
        duration slowest{}; ///< of its deliveries between healthy members
    };

    /// Of each key, the latest write that every member has. A member that is still catching up
    /// may serve others later, so it counts with what it will have.
    std::vector<write_id> common_writes() const {
        std::optional<std::vector<write_id>> common;
        for (const view& each : views_) {
            if (!each.is_running) continue;
            if (!common) common = last_writes_;
            for (key_id key = 1; key <= last_key(); ++key) {
                const write_id required = key < each.required.size() ? each.required[key] : 0;
                (*common)[key] =
                    std::min((*common)[key], each.is_ready ? each.of(key).newest : required);
            }
        }
        return common.value_or(std::vector<write_id>());
    }
    /// The removal of a key that a member has never had does not show.
    bool has_effect_of(const view& at, key_id key, write_id required) const {
        return at.of(key).newest >= required || (is_removed(key) && at.of(key).shown == 0);
    }

    void count(const view& at, const std::string& name) {
        ++result_.totals[at.is_other_release ? name + "_on_other" : name];
    }

    void time_delivery(write& sent, const view& to, duration now) {
        if (sent.by == &to || sent.at < begin_ || sent.at < to.started + start_grace) return;
        const duration taken = now - sent.at;
        if (muted_.contains(sent.by->node) && !impaired_.contains(to.node)) quiet_delay_.add(taken);
        if (impaired_.contains(sent.by->node) || impaired_.contains(to.node))
            return impaired_delay_.add(taken);
        delay_.add(taken);
        if (sent.by->zone == to.zone) local_delay_.add(taken);
        sent.slowest = std::max(sent.slowest, taken);
    }

    result& result_;
    histogram& delay_ = result_.latencies["delay"];
    histogram& local_delay_ = result_.latencies["local"];
    histogram& impaired_delay_ = result_.latencies["impaired"];
    histogram& quiet_delay_ = result_.latencies["quiet"];
    histogram& to_all_ = result_.latencies["to_all"];
    histogram& ack_ = result_.latencies["ack"];
    histogram& ready_ = result_.latencies["ready"];
    histogram& leave_ = result_.latencies["leave"];
    histogram& detect_ = result_.latencies["detect"];

    duration begin_;
    bool is_causal_;
    bool checks_readiness_;
    std::deque<view> views_;
    std::map<std::size_t, const view*> latest_; // by node
    std::set<std::size_t> impaired_, muted_;
    std::vector<write> writes_ = std::vector<write>(1);            // by id
    std::vector<write_id> last_writes_ = std::vector<write_id>(1); // by key
    std::size_t measured_writes_ = 0;
};

} // namespace gossip_matrix
