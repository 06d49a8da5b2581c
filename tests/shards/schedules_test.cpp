// SPDX-License-Identifier: Apache-2.0
// Has generated cases.
// Random schedules of calls and faults on real nodes; promises.hpp has what must hold.
#include "../cases.hpp"
#include "promises.hpp"

#include <doctest/doctest.h>

#include <algorithm>
#include <array>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <cstdlib>
#include <initializer_list>
#include <map>
#include <string>
#include <utility>
#include <vector>

namespace schedules_test {

using namespace ledgers;
using namespace std::chrono_literals;
using gossip::duration;
using tally = std::map<std::string, std::uint64_t>;

enum class mode : std::uint8_t {
    wild,     ///< all faults but rollbacks
    rollback, ///< one disk is set back, while the table stays and only owners get writes
    limit,    ///< both: dots may be used twice, and the scrub must make the copies equal
    calm      ///< one restart or move at a time, which costs no ids
};

class schedule {
public:
    schedule(std::uint64_t seed, mode its, bool hand_on_ids, tally& counts)
        : chance_(seed), mode_(its), counts_(counts), all_(make_cluster(seed, hand_on_ids)) {
        on_run = [this](const run_report& report) { return kept_.ran(report); };
    }
    schedule(const schedule&) = delete;
    schedule& operator=(const schedule&) = delete;
    ~schedule() { on_run = nullptr; }

    /// The promise that was broken, if any.
    std::string play() {
        settle();
        for (int left = mode_ == mode::calm ? 12 : 3; left > 0 && kept_.broken.empty(); --left) {
            if (mode_ != mode::calm)
                storm(one_of({40U, 100U, 200U}));
            else if (chance_.chance(1, 2))
                all_.net.stop(any_member());
            if (mode_ != mode::rollback) choose_table();
            settle();
            if (mode_ == mode::calm) write_calmly();
            read_at_rest();
        }
        for (std::size_t i = 0; i < all_.size(); ++i) count_work(i);
        return kept_.broken;
    }

private:
    template <class T>
    T one_of(std::initializer_list<T> all) {
        return all.begin()[chance_.below(all.size())];
    }
    std::size_t below(std::size_t bound) { return wire::as_size(chance_.below(bound)); }
    std::size_t any_member() { return below(all_.size()); }
    duration up_to(duration most) { return most / 1000 * static_cast<int>(chance_.below(1001)); }

    shard_tests::cluster<ledger_node> make_cluster(std::uint64_t seed, bool hand_on_ids) {
        using sizes = std::pair<std::size_t, std::size_t>;
        const auto [members, replicas] =
            mode_ == mode::wild ? one_of<sizes>({{2, 1}, {3, 1}, {3, 2}, {4, 2}, {4, 3}, {5, 3}})
                                : one_of<sizes>({{2, 2}, {3, 2}, {3, 3}, {4, 2}, {4, 3}, {5, 3}});
        shards::options chosen{.replicas = replicas, .shards = one_of<std::size_t>({1, 1, 3})};
        if (mode_ == mode::wild || mode_ == mode::limit)
            chosen.replace_after = one_of<duration>({1s, 10min});
        if (mode_ == mode::limit || chance_.chance(1, 4)) chosen.scrub_every = 8s;
        chosen.least_log = one_of<std::size_t>({0, 500, 5000});
        chosen.copysets = seed % 2 == 0;
        return {members, chosen, seed, {}, hand_on_ids};
    }

    // Calls

    /// With a token, if so wanted and there is one: mostly that of a recent call on the space.
    call begin(std::size_t via, const std::string& space, bool wants_token) {
        const call* after = nullptr;
        std::size_t left = wants_token ? 1 + below(one_of<std::size_t>({1, 4, 4, 40})) : 0;
        for (auto at = kept_.done.rbegin(); at != kept_.done.rend() && left > 0; ++at) {
            if ((*at)->space != space) continue;
            after = *at;
            --left;
        }
        return kept_.begin(via, space, after);
    }
    static shards::token token_for(const call& its) {
        if (its.after == nullptr) return {};
        return wire::decode<shards::token>(wire::encode(its.after->token));
    }
    /// A fifth repeat a note and add nothing, so that they may change nothing.
    operation any_command(std::size_t via, std::uint32_t note) {
        std::string space = one_of({"a", "b", "c"});
        effect does{note, chance_.chance(3, 4),
                    one_of({edit::none, edit::remove, edit::remove, edit::clear}),
                    one_of({0U, 1U})};
        if (const operation* earlier = recent(); earlier && chance_.chance(1, 5)) {
            space = earlier->space;
            if (earlier->does.note != 0) does.note = earlier->does.note;
            does.counts = false;
        } else if (chance_.chance(1, 2)) {
            does.edits = edit::add;
        }
        return {begin(via, space, chance_.chance(1, 4)), does};
    }
    void write(std::size_t via, bool erases) {
        const auto number = static_cast<std::uint32_t>(kept_.operations.size());
        operation made = erases ? operation{begin(via, "c", false)} : any_command(via, number + 1);
        made.is_repeatable = chance_.chance(1, 3);
        const bool has_stand_ins = all_.size() > all_.options.replicas;
        if (mode_ != mode::rollback || !has_stand_ins) made.copies += below(all_.options.replicas);
        operation& its = kept_.operations.emplace_back(made);
        const shards::write_options how{.deadline = one_of<duration>({300ms, 5s, 5s}),
                                        .copies = its.copies,
                                        .partial = mode_ != mode::rollback && chance_.chance(1, 3),
                                        .after = token_for(its)};
        const auto done = [this, &its](const shards::write_result& result) {
            ++counts_[std::string(name_of(result.outcome))];
            kept_.ended(its, result);
        };
        if (erases)
            all_[via].erase(its.space, how, done);
        else if (its.is_repeatable)
            all_[via].write(its.space, traced<true>{number, its.does}, how, done);
        else
            all_[via].write(its.space, traced<false>{number, its.does}, how, done);
    }
    void read(std::size_t via) {
        const operation* earlier = recent();
        if (earlier == nullptr) return;
        call& its = kept_.reads.emplace_back(begin(via, earlier->space, chance_.chance(1, 2)));
        all_[via].read(its.space, {.partial = chance_.chance(1, 2), .after = token_for(its)},
                       [this, &its](const shards::read_result<ledger>& result) {
                           counts_["reads"] += result.value ? 1U : 0U;
                           counts_["current reads"] +=
                               result.grade == shards::grade::current ? 1U : 0U;
                           kept_.was_read(its, result);
                       });
    }
    /// To refuse each token, or to grade nothing as current, would keep all other promises.
    void read_at_rest() {
        if (kept_.may_refuse_tokens) return;
        call& its = kept_.reads.emplace_back(begin(any_member(), one_of({"a", "b"}), true));
        detail::node_core_impl& router = core_of(all_[its.via]);
        const bool reaches_owners =
            std::ranges::all_of(router.ownership.owners(its.shard),
                                [&](auto who) { return router.peers.is_reachable(who); });
        const auto result = all_.read(its.via, its.space, {.after = token_for(its)});
        kept_.was_read(its, result);
        kept_.require(result.value.has_value(), "a token is refused at rest");
        kept_.require(result.grade == shards::grade::current || !reaches_owners,
                      "a read is not current at rest");
    }
    const operation* recent() {
        const std::size_t count = kept_.operations.size();
        if (count == 0) return nullptr;
        return &kept_.operations[count - 1 - below(std::min<std::size_t>(count, 4))];
    }
    void write_calmly() {
        const auto number = static_cast<std::uint32_t>(kept_.operations.size());
        const effect does{number + 1, true, one_of({edit::add, edit::remove}), 0};
        operation& its =
            kept_.operations.emplace_back(operation{begin(any_member(), "a", false), does});
        kept_.ended(its, all_.write(its.via, "a", traced<false>{number, does}));
        kept_.require(its.is_promised, "no answer in a calm cluster");
        kept_.require(kept_.ids.size() <= all_.size(), "more ids than disks");
        settle();
    }

    // Faults

    /// Of the writes under way some are stored, and an append may be torn.
    void crash(std::size_t i) {
        if (!all_.net.running(i)) return;
        all_.net.stop(i);
        count_work(i);
        for (auto& [due, write] : all_.net.engine(i).under_way) {
            if (chance_.chance(1, 3) || all_.disks[i]->is_full) break;
            const bool is_torn = write.what == decltype(write.what)::append && chance_.chance(1, 2);
            if (is_torn) write.bytes.resize(below(write.bytes.size()));
            all_.disks[i]->apply(write);
            counts_["torn appends"] += is_torn ? 1U : 0U;
            if (is_torn) break;
        }
    }
    /// It may be killed at any point of handing on its ids.
    void quiesce(std::size_t i) {
        all_[i].quiesce();
        all_.net.run_for(up_to(one_of<duration>({3ms, 300ms})));
        crash(i);
    }
    void lose_disk(std::size_t i) {
        crash(i);
        const bool keeps_table = chance_.chance(1, 2);
        std::erase_if(all_.disks[i]->records, [&](const auto& each) {
            return !keeps_table || detail::segment_number(each.first);
        });
        note_loss(i, "lost disks");
    }
    /// What the newest segment loses without a trace is a rollback.
    void harm_segment(std::size_t i) {
        crash(i);
        auto& records = all_.disks[i]->records;
        std::vector<std::string> names;
        for (const auto& [name, each] : records)
            if (detail::segment_number(name) && !each.bytes.empty()) names.push_back(name);
        if (names.empty()) return;
        auto& its = records[names[below(names.size())]];
        const std::size_t how = below(its.name == names.back() ? 2 : 4);
        if (how == 0) its.readable = false;
        if (how == 1) its.bytes[below(its.bytes.size())] ^= std::byte{0x10};
        if (how == 2) its.bytes.resize(below(its.bytes.size()));
        if (how == 3) records.erase(std::string(its.name));
        kept_.has_gaps = true;
        note_loss(i, "harmed segments");
    }
    void restart(std::size_t i) {
        if (all_.net.running(i)) return;
        if (chance_.chance(1, 3))
            for (auto& [name, each] : all_.disks[i]->records) each.readable = true;
        if (all_.hand_on_ids && chance_.chance(3, 4)) all_.disks[i]->copy_files();
        kept_.restarted(i);
        all_.restart(i);
    }
    void roll_back(std::size_t i) {
        if (!images_.contains(i) || kept_.lost != 0 || chance_.chance(1, 3)) {
            images_[i] = all_.disks[i]->records;
            return;
        }
        crash(i);
        all_.disks[i]->records = images_[i];
        kept_.is_rolled_back = true;
        kept_.may_reuse_dots = mode_ == mode::limit;
        note_loss(i, "rollbacks");
        if (chance_.chance(1, 2)) restart(i);
    }
    void note_loss(std::size_t i, const char* what) {
        ++kept_.lost;
        kept_.may_refuse_tokens = true;
        ++counts_[what];
        kept_.look_again(i);
    }
    void cut() {
        all_.net.heal();
        const std::uint64_t side = chance_.chance(2, 3) ? chance_.next() : 0;
        const bool both_ways = chance_.chance(2, 3);
        for (std::size_t a = 0; a < all_.size(); ++a)
            for (std::size_t b = 0; b < all_.size(); ++b)
                if (((side >> a ^ side >> b) & 1U) != 0 && (both_ways || (side >> a & 1U) != 0))
                    all_.net.cut(a, b);
    }
    void close_channel(std::size_t i) {
        detail::node_core_impl& its = core_of(all_[i]);
        const auto with = static_cast<detail::member>(below(its.peers.size()));
        if (const auto id = its.peers[with].id; id && with != detail::self) {
            its.peers.channels.close(*id);
            its.wake();
        }
    }
    void change_table(std::size_t via) {
        const std::string name = all_.name(any_member());
        switch (below(4)) {
            case 0: all_[via].drain(name); break;
            case 1: all_[via].remove(name); break;
            default: all_[via].cancel_drain(name);
        }
    }

    struct action {
        unsigned weight;
        bool needs_process;
        void (*on)(schedule&, std::size_t member);
    };
    /// Each storm has its own mixture, so that rare faults meet.
    std::vector<action> mixture() {
        const unsigned wild = mode_ != mode::rollback ? 1 : 0;
        using self = schedule&;
        using who = std::size_t;
        return {
            {one_of({30U, 100U}), true, [](self s, who i) { s.write(i, s.chance_.chance(1, 40)); }},
            {30, true, [](self s, who i) { s.read(i); }},
            {one_of({0U, 3U, 12U}), true, [](self s, who i) { s.crash(i); }},
            {all_.hand_on_ids ? 12U : 0U, true, [](self s, who i) { s.quiesce(i); }},
            {40, false, [](self s, who i) { s.restart(i); }},
            {one_of({0U, 10U}), true, [](self s, who i) { s.close_channel(i); }},
            {one_of({0U, 2U, 8U}), false, [](self s, who) { s.cut(); }},
            {one_of({0U, 4U}), true, [](self s, who i) { s.all_.net.pause(i, s.up_to(2s)); }},
            {one_of({0U, 10U}), false,
             [](self s, who i) { s.all_.disks[i]->latency = s.one_of<duration>({1ms, 90ms, 1s}); }},
            {one_of({0U, 0U, 8U}), false,
             [](self s, who i) { s.all_.disks[i]->is_full = s.chance_.chance(1, 3); }},
            {one_of({0U, 10U, 40U}) * wild, true, [](self s, who i) { s.change_table(i); }},
            {one_of({0U, 0U, 1U}) * wild, false, [](self s, who i) { s.lose_disk(i); }},
            {one_of({0U, 0U, 2U}) * wild, false, [](self s, who i) { s.harm_segment(i); }},
            {mode_ != mode::wild ? 25U : 0U, false, [](self s, who i) { s.roll_back(i); }}};
    }
    void storm(unsigned steps) {
        std::vector<action> lots;
        for (const action& each : mixture()) lots.insert(lots.end(), each.weight, each);
        all_.net.set_faults({.loss = one_of({0U, 20U, 200U}),
                             .duplication = one_of({0U, 100U}),
                             .delay_max = one_of<duration>({1ms, 20ms, 150ms})});
        const auto pace = one_of<duration>({200ms, 600ms, 1500ms});
        for (; steps > 0 && kept_.broken.empty(); --steps) {
            const action& next = lots[below(lots.size())];
            const std::size_t i = any_member();
            if (!next.needs_process || all_.net.running(i)) next.on(*this, i);
            all_.net.run_for(up_to(one_of<duration>({3ms, 40ms, pace})));
            kept_.check();
        }
    }

    // Rest

    void choose_table() {
        draining_ = {};
        for (std::size_t left = below(all_.size() - all_.options.replicas + 1); left > 0; --left)
            draining_[any_member()] = true;
    }
    /// What keeps the cluster from resting; null if nothing does.
    const char* unrest() {
        const char* found = nullptr;
        for (std::size_t i = 0; i < all_.size(); ++i) {
            detail::node_core_impl& its = core_of(all_[i]);
            // A founding needs all expected members listed.
            if (its.table.founding.empty()) draining_ = {};
            const auto own = its.table.listed.find(all_.name(i));
            const bool drains = own == its.table.listed.end() || own->second.is_draining;
            if (drains != draining_[i])
                drains ? all_[i].cancel_drain(all_.name(i)) : all_[i].drain();
            if (drains != draining_[i] || all_[i].drained() != drains)
                found = "a drain does not end";
            if (its.table.replica.root() != core_of(all_[0]).table.replica.root() ||
                its.table.listed != its.ownership.listed() || its.table.founding.empty())
                found = "tables differ at rest";
            if (its.parts.router.open_calls() != 0 || !its.parts.coordinator.is_idle() ||
                its.store.log.end() != its.store.log.stored())
                found = "calls or writes do not end";
        }
        for (std::uint32_t shard = 0; shard < all_.options.shards && found == nullptr; ++shard)
            found = unrest(shard);
        return found;
    }
    const char* unrest(std::uint32_t shard) {
        const detail::copy* first = nullptr;
        for (std::size_t i = 0; i < all_.size(); ++i) {
            const detail::node_core_impl& its = core_of(all_[i]);
            const detail::copy& mine = its.store[shard];
            if (!its.ownership.owns(shard)) {
                if (!mine.context.empty() || !mine.spaces().empty()) return "a copy stays behind";
                continue;
            }
            if (first == nullptr) first = &mine;
            if (mine.context != first->context) return "contexts differ at rest";
            if (mine.digest() != first->digest()) return "states differ at rest";
        }
        return nullptr;
    }
    void await_rest(bool is_current) {
        const auto rests = [&] {
            kept_.check();
            return !kept_.broken.empty() || (!unrest() && (!is_current || all_.is_settled()));
        };
        if (all_.net.run_until(rests, 90s, 500ms)) return;
        const char* why = unrest();
        kept_.require(false, why != nullptr ? why : "an owner lags or is not current at rest");
    }
    void settle() {
        all_.net.heal();
        all_.net.set_faults({});
        for (std::size_t i = 0; i < all_.size(); ++i) {
            all_.disks[i]->is_full = false;
            all_.disks[i]->latency = 1ms;
            restart(i);
        }
        await_rest(false);
        for (std::uint32_t shard = 0; shard < all_.options.shards; ++shard) accept_if_lost(shard);
        await_rest(true);
        kept_.rest();
        images_.clear();
    }
    void accept_if_lost(std::uint32_t shard) {
        for (std::size_t i = 0; i < all_.size(); ++i)
            if (all_[i].status(shard).grade != shards::grade::partial) return;
        kept_.require(kept_.lost != 0, "no complete copy, though no disk was lost");
        for (operation& each : kept_.operations) each.is_settled &= each.shard != shard;
        all_.await<shards::write_result>(
            [&](const auto& done) { all_[0].accept_loss(shard, done); });
        ++counts_["accepted losses"];
    }

    void count_work(std::size_t i) {
        const shards::counters& its = core_of(all_[i]).env.counters;
        counts_["inherited ids"] += core_of(all_[i]).parts.spares.inherited;
        counts_["pulls"] += its.pulls;
        counts_["handoffs"] += its.handoffs;
        counts_["compactions"] += its.compactions;
        counts_["scrub mismatches"] += its.scrub_mismatches;
    }

    gossip::random chance_;
    mode mode_;
    tally& counts_;
    shard_tests::cluster<ledger_node> all_;
    promises kept_{all_};
    std::array<bool, 5> draining_{}; ///< at the next rest
    std::map<std::size_t, decltype(disk::records)> images_;
};

/// Plays `share` tenths of the number of schedules.
void play(mode its, std::uint64_t share, bool hand_on_ids = false) {
    const char* seed = std::getenv("JOINERY_SEED");
    const char* asked = std::getenv("JOINERY_SCHEDULES");
    std::uint64_t count = (joinery_test::share_of(200U) * share + 9) / 10;
    if (seed != nullptr) count = 1;
    if (asked != nullptr) count = (std::strtoull(asked, nullptr, 10) * share + 9) / 10;
    const std::uint64_t first = seed != nullptr ? std::strtoull(seed, nullptr, 10) : 1;
    tally counts;
    for (std::uint64_t each = first; each < first + count; ++each) {
        INFO("JOINERY_SEED=", each);
        const std::string broken = schedule(each, its, hand_on_ids, counts).play();
        CHECK_MESSAGE(broken.empty(), broken);
    }
    std::string text;
    for (const auto& [what, times] : counts) text += ", " + std::to_string(times) + " " + what;
    MESSAGE(count, " schedules from seed ", first, text);
}

TEST_CASE("random schedules: all faults but rollbacks") { play(mode::wild, 6); }
TEST_CASE("random schedules: a rollback that an owner can notice") { play(mode::rollback, 2); }
TEST_CASE("random schedules: any rollback, which the scrub repairs") { play(mode::limit, 1); }
TEST_CASE("random schedules: restarts and moves in turn cost no ids") { play(mode::calm, 1); }
TEST_CASE("random schedules: all faults but rollbacks, with hand_on_ids") {
    play(mode::wild, 1, true);
}
TEST_CASE("random schedules: a rollback, with hand_on_ids") { play(mode::rollback, 1, true); }

} // namespace schedules_test
