// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "replication.hpp"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

namespace joinery::shards::detail {

/// This member's duties to the table: it keeps itself listed, founds the cluster, drains, unlists
/// members that stay down, and reports what an operator should know.
///
/// Invariant  a founding is in the table only once its dot is stored in all shards here. A member
///            is unlisted for being down only by one that has reached a majority all that time.
class lifecycle {
public:
    lifecycle(const site& its, detail::views& known, detail::replication& catch_up,
              const gossip::config& settings, std::size_t expect)
        : at_(its),
          views_(known),
          replication_(catch_up),
          name_(settings.name),
          zone_(settings.zone),
          expect_(expect),
          has_seeds_(!settings.seeds.empty()) {}

    const std::string& name() const { return name_; }
    bool takes_copies() const { return at_.env.options.weight != 0 && !is_drained_; }
    bool is_drained() const { return is_drained_; }
    bool is_ready() const { return is_ready_; }

    /// False if the name is not listed.
    bool set_draining(const std::string& name, bool drains) {
        const listing* its = listing_of(name);
        if (name == name_) {
            is_draining_ = drains;
            is_drained_ = is_drained_ && drains;
        }
        if (its == nullptr) return name == name_;
        listing changed = *its;
        if (std::exchange(changed.is_draining, drains) != drains) at_.table.assign(name, changed);
        return true;
    }
    bool remove(const std::string& name) {
        if (!at_.table.replica.state().members.contains(name)) return false;
        at_.table.assign(name, std::nullopt);
        return true;
    }

    /// After each change of the table, and in the first tick.
    void follow_table() {
        keep_listed();
        if (!at_.table.founding.empty() && !std::exchange(is_founded_, true))
            at_.env.tell(gossip::event_kind::founded);
        for (const auto& [name, its] : at_.table.foreign)
            if (name != name_ && foreign_.size() < table::max_listed &&
                foreign_.insert(name).second)
                at_.env.tell(gossip::event_kind::layout_differs, name).names = describe(its);
        quiet_turns_ = 0;
    }
    void tick() {
        if (!is_founded_) found();
    }
    /// Once a second.
    void turn() {
        keep_listed();
        if (at_.env.options.weight != 0) replace_the_dead();
        if (is_draining_ && !is_drained_) finish_draining();
        if (++quiet_turns_ == 10) {
            const bool were_unequal = std::exchange(are_unequal_, are_zones_unequal());
            if (are_unequal_ && !were_unequal) at_.env.tell(gossip::event_kind::zones_unequal);
        }
        if (++turns_ == patient_turns && !is_founded_)
            at_.env.tell(gossip::event_kind::not_founded, {}, at_.table.listed.size());
        const bool is_news = seen_ != at_.peers.changes() || quiet_turns_ <= patient_turns;
        if ((!is_ready_ && turns_ < patient_turns) || (!is_news && unavailable_ == 0)) return;
        seen_ = at_.peers.changes();
        const std::size_t now = unavailable().size();
        if (std::exchange(unavailable_, now) < now)
            at_.env.tell(gossip::event_kind::shard_unavailable, {}, now);
    }
    /// Ready, from then on: it has what the reachable members have reported of its shards.
    void check_ready() {
        if (is_ready_ || !is_founded_ || holds_calls() || !at_.table.replica.caught_up()) return;
        if (takes_copies() && !at_.ownership.listed().contains(name_)) return;
        for (shard_id shard = 0; shard < at_.env.layout.shards; ++shard)
            if (at_.ownership.owns(shard) && !has_caught_up(shard)) return;
        is_ready_ = true;
        at_.env.tell(gossip::event_kind::caught_up);
    }
    /// After a start, until it has met all listed members.
    bool holds_calls() const {
        if (!at_.env.is_starting()) return false;
        for (member who = 0; who < at_.peers.size(); ++who)
            if (at_.peers[who].is_listed && !at_.peers[who].id) return true;
        return !at_.table.replica.caught_up() || at_.table.founding.empty();
    }

    std::vector<shard_id> unavailable() {
        std::vector<shard_id> all;
        const auto is_live = [&](member who) { return at_.peers[who].id.has_value(); };
        for (shard_id shard = 0; is_founded_ && shard < at_.env.layout.shards; ++shard)
            if (std::ranges::none_of(at_.ownership.owners(shard), is_live) || is_lost(shard))
                all.push_back(shard);
        return all;
    }
    /// Whether one zone has a fifth more weight than another.
    bool are_zones_unequal() const {
        std::map<std::string, std::uint64_t> weights;
        for (const auto& [name, its] : at_.table.listed)
            if (!its.is_draining) weights[its.zone] += its.weight;
        const auto [least, most] =
            std::ranges::minmax_element(weights, {}, [](const auto& each) { return each.second; });
        return !weights.empty() && 5 * most->second > 6 * least->second;
    }

private:
    static constexpr std::uint64_t patient_turns = 15; ///< members look for a dead one every 10 s

    /// The tool reads these lines to adopt the layout.
    std::vector<std::string> describe(const layout& other) const {
        const layout& own = at_.env.layout;
        std::vector<std::string> lines{"shards = " + std::to_string(other.shards),
                                       "replicas = " + std::to_string(other.replicas),
                                       other.state_type == own.state_type ? "the same state type"
                                                                          : "another state type"};
        if (other.has_copysets || own.has_copysets)
            lines.emplace_back(other.has_copysets ? "copysets = true" : "copysets = false");
        return lines;
    }
    /// Owned, and neither this copy nor any that was reported is complete.
    bool is_lost(shard_id shard) {
        if (quiet_turns_ <= 10 || !at_.ownership.owns(shard) || views_.is_complete(shard))
            return false;
        bool is_known = false;
        views_.for_each(shard, [&](const view& each) {
            is_known = is_known || (each.now.is_heard && at_.table.founding.leq(each.reported));
        });
        return !is_known;
    }
    /// With the changes since the last tick, which table::listed lacks.
    const listing* listing_of(const std::string& name) const {
        const listing* its = at_.table.replica.state().members.find(name);
        return its != nullptr && its->layout == at_.env.layout ? its : nullptr;
    }
    /// Or unlisted, if it takes no copies.
    void keep_listed() {
        const listing* its = listing_of(name_);
        if (!takes_copies()) return its != nullptr ? at_.table.assign(name_, std::nullopt) : void();
        if (its != nullptr) is_draining_ = its->is_draining;
        const listing own{zone_, at_.env.options.weight, is_draining_, at_.env.layout};
        // Two processes of one name would otherwise overwrite each other's entry without pause.
        if ((its != nullptr && *its == own) || at_.env.now < relisted_at_ + seconds(1)) return;
        relisted_at_ = at_.env.now;
        at_.table.assign(name_, own);
    }

    bool may_found() const {
        const auto& listed = at_.table.listed;
        if (!takes_copies()) return false;
        if (expect_ == 0) return !has_seeds_;
        // With expect = 1, a member that joins would otherwise found before its seeds can answer.
        if (has_seeds_ && listed.size() == 1 && at_.env.is_starting()) return false;
        return listed.size() >= expect_ && listed.begin()->first == name_ &&
               at_.table.replica.caught_up();
    }
    void found() {
        if (founding_ && founding_->second <= at_.store.log.stored()) {
            at_.table.found(std::exchange(founding_, std::nullopt)->first);
            has_founded_ = true;
        }
        if (founding_ || has_founded_ || !may_found()) return;
        const crdt::replica_id id{at_.env.nonce()};
        answer first;
        first.context.add({id, 1});
        for (; first.shard < at_.env.layout.shards; ++first.shard) {
            at_.store.take(first);
            replication_.changed(first.shard);
        }
        founding_ = {id, at_.store.log.end()};
        replication_.sweep(at_.env.now);
    }

    void finish_draining() {
        for (shard_id shard = 0; shard < at_.env.layout.shards; ++shard)
            if (!at_.store[shard].context.empty()) return;
        if (at_.store.log.end() != at_.store.log.stored()) return;
        is_drained_ = true;
        keep_listed();
        at_.env.tell(gossip::event_kind::drained, name_);
    }

    /// Counts turns, so that a pause of this process or a jump of its clock unlists no member.
    void replace_the_dead() {
        std::map<std::string, duration> down;
        std::size_t listed = 0, reachable = 0;
        for (member who = 0; who < at_.peers.size(); ++who) {
            const peer& its = at_.peers[who];
            if (!its.is_listed) continue;
            ++listed;
            reachable += at_.peers.is_reachable(who) ? 1U : 0U;
            if (!its.id) down[its.name] = down_for_[its.name] + seconds(1);
        }
        if (2 * reachable <= listed) down.clear();
        down_for_ = std::move(down);
        for (const auto& [name, length] : down_for_)
            if (length >= at_.env.options.replace_after && remove(name))
                at_.env.tell(gossip::event_kind::member_replaced, name);
    }

    bool has_caught_up(shard_id shard) {
        bool has_all = true;
        for (const member who : at_.ownership.owners(shard))
            if (who != self) views_.of(shard, who);
        views_.for_each(shard, [&](const view& each) {
            const bool waits =
                each.now.is_heard
                    ? each.now.is_first && !each.now.awaited.leq(at_.store[shard].context)
                    : at_.ownership.owns(shard, each.of.who);
            // What one owner has and this member cannot take must not hold up a rollout for ever.
            const bool is_excused =
                each.now.is_refused && views_.is_complete(shard) && !at_.peers.is_clock_behind();
            if (waits && !is_excused && at_.peers.is_reachable(each.of.who)) has_all = false;
        });
        // A shard that is lost must not keep the others from being served.
        return has_all && (views_.is_complete(shard) || quiet_turns_ > 10);
    }

    site at_;
    detail::views& views_;
    detail::replication& replication_;
    std::string name_;
    std::string zone_;
    std::size_t expect_;
    bool has_seeds_;
    bool is_draining_ = false;
    bool is_drained_ = false;
    bool has_founded_ = false;
    bool is_founded_ = false;
    bool is_ready_ = false;
    bool are_unequal_ = false;
    std::optional<std::pair<crdt::replica_id, std::uint64_t>> founding_; ///< and its log block
    std::map<std::string, duration> down_for_;
    std::set<std::string> foreign_; ///< reported
    time_point relisted_at_{};
    std::uint64_t turns_ = 0;
    std::uint64_t quiet_turns_ = 0; ///< since the table changed
    std::uint64_t seen_ = 0;        ///< changes of the peers
    std::size_t unavailable_ = 0;
};

} // namespace joinery::shards::detail
