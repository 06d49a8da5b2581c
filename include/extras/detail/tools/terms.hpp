// SPDX-License-Identifier: Apache-2.0
#pragma once

// The tool's view of a value: that of crdt::to_json, and members for the types that it gives as
// bytes. crdt::detail::show finds the overloads here through the sink's namespace.

#include "../../../containers/hex.hpp"
#include "../../../crdt/anchor.hpp"
#include "../../../crdt/causal_context.hpp"
#include "../../../crdt/json.hpp"
#include "../../../crdt/mv_register.hpp"
#include "../../../stream/accumulator.hpp"
#include "../../../stream/checkpoint.hpp"
#include "../../../stream/frontier.hpp"
#include "../../../stream/offset_filter.hpp"
#include "../../../stream/progress.hpp"
#include "../../../stream/source_keyed.hpp"
#include "terminal.hpp"

#include <algorithm>
#include <concepts>
#include <cstdint>
#include <map>
#include <set>
#include <stdexcept>
#include <string>
#include <string_view>
#include <vector>

namespace joinery::extras::detail {

struct terms : crdt::detail::json_text {
    template <class Key>
    void key(const Key& k) {
        if constexpr (crdt::detail::json_key<Key>) {
            json_text::key(k);
        } else {
            open(crdt::detail::shape::list);
            show(*this, k);
        }
    }
    /// An object. The arguments are a name and a value for each member.
    void object(const auto&... all) {
        open(crdt::detail::shape::map);
        members(all...);
        close(crdt::detail::shape::map);
    }

private:
    template <class T>
    void members(std::string_view name, const T& value, const auto&... rest) {
        member(name);
        if constexpr (std::same_as<T, wire::digest>)
            word(containers::to_hex(value.hi >> 32U, 8)); // enough to tell two roots apart
        else
            show(*this, value);
        if constexpr (sizeof...(rest) != 0) members(rest...);
    }
};

/// One line of JSON.
template <class T>
std::string in_terms(const T& value) {
    terms text;
    show(text, value);
    return for_terminal(text.line());
}

/// The private part of a value whose encoding is that part's.
template <class Part, class T>
Part recoded(const T& value) {
    const auto bytes = wire::encode_nested(value);
    wire::limits allowed;
    allowed.max_bytes = allowed.max_items = (std::max)(allowed.max_bytes, bytes.size());
    Part part{};
    if (!wire::detail::decode_stored_nested(bytes, part, allowed))
        throw std::runtime_error("a value is too large to be explained");
    return part;
}

inline void show(terms& to, const crdt::causal_context& x) {
    show(to, std::vector(x.intervals().begin(), x.intervals().end()));
}
inline void show(terms& to, const crdt::causal_context::interval& x) {
    to.object("replica", x.replica, "first", x.first, "last", x.last);
}
template <class T>
void show(terms& to, const crdt::detail::content<T>& x) {
    show(to, x.value);
}
inline void show(terms& to, const crdt::lease& x) {
    to.object("incarnation", x.incarnation, "clean", x.clean, "last_dot", x.last_dot);
}
inline void show(terms& to, const crdt::anchor& x) {
    const bool is_before = crdt::detail::anchor_access::side(x) == crdt::anchor_side::before;
    const bool is_end = !crdt::detail::anchor_access::place(x);
    to.object("side", std::string(is_before ? "before" : "after"), "of",
              is_end
                  ? std::string(is_before ? "the end" : "the start")
                  : "element " + containers::to_hex(wire::content_hash64(wire::encode_nested(x))));
}

inline void show(terms& to, const stream::plan& x) {
    to.object("generation", x.generation, "id", x.id(), "from", x.from, "members", x.members,
              "key_groups", x.key_groups(), "acks", x.acks);
}
inline void show(terms& to, const stream::offset_range& x) {
    to.object("begin", x.begin, "end", x.end, "generation", x.generation);
}
inline void show(terms& to, const stream::group_root& x) {
    to.object("group", x.group, "root", x.root, "bytes", x.bytes);
}
inline void show(terms& to, const stream::increment& x) {
    to.object("base_epoch", x.base_epoch, "root", x.root, "bytes", x.bytes, "length", x.length);
}
inline void show(terms& to, const stream::submission& x) {
    to.object("epoch", x.epoch, "member", x.member, "plan", x.plan, "root", x.root, "bytes",
              x.bytes, "key_groups", x.groups.size(), "offsets", x.offsets, "records", x.records,
              "watermark", x.watermark, "base", x.base, "worker", x.worker);
}
inline void show(terms& to, const stream::certificate& x) {
    to.object("epoch", x.epoch, "generation", x.generation, "plan", x.plan_id, "root",
              x.global_root, "submissions", x.submissions);
}

/// Where an epoch stands under a plan. A delta may lack the plan, and then the members are unknown.
struct epoch_standing {
    std::uint64_t epoch = 0;
    wire::digest plan;
    std::string status = "its plan is not here";
    std::vector<std::string> missing = {}, acknowledged = {};
};
inline void show(terms& to, const epoch_standing& x) {
    to.object("epoch", x.epoch, "plan", x.plan, "status", x.status, "missing", x.missing,
              "acknowledged", x.acknowledged);
}

inline std::vector<epoch_standing> epochs_of(const stream::detail::records& all) {
    std::map<std::pair<std::uint64_t, stream::detail::plan_key>, std::set<std::size_t>> signers;
    for (const auto& each : all.cells) signers[{each.first.epoch, each.first.under}];
    for (const auto& [key, ack] : all.acks) {
        auto& found = signers[{key.epoch, key.under}];
        const auto plan = all.plans.find(key.under);
        for (std::size_t i = 0; plan != all.plans.end() && i < plan->second.what.members.size();
             ++i)
            if (ack.signers().contains(i)) found.insert(i);
    }
    std::vector<epoch_standing> epochs;
    for (const auto& [key, indexes] : signers) {
        const auto& [epoch, under] = key;
        epoch_standing& made = epochs.emplace_back(epoch_standing{epoch, under.id});
        if (!all.plans.contains(under)) continue;
        const stream::plan& plan = all.plans.at(under).what;
        made.status = wire::name_of(stream::detail::judge(all, epoch, under, plan));
        for (const std::string& member : plan.members)
            if (!all.cells.contains({epoch, under, member})) made.missing.push_back(member);
        for (const std::size_t i : indexes) made.acknowledged.push_back(plan.members[i]);
    }
    return epochs;
}
template <std::same_as<stream::checkpoint> Checkpoint> // so that only its users compile it
void show(terms& to, const Checkpoint& x) {
    const auto all = recoded<stream::detail::records>(x);
    std::vector<stream::plan> plans;
    for (const auto& each : all.plans) plans.push_back(each.second.what);
    std::vector<stream::submission> submissions;
    for (const auto& cell : all.cells)
        for (const auto& each : cell.second.kept()) submissions.push_back(each.what);
    to.object("floor", x.floor(), "plans", plans, "epochs", epochs_of(all), "submissions",
              submissions);
}

inline void show(terms& to, const stream::member_time& x) {
    to.object("incarnation", x.incarnation, "idle", x.idle, "time", x.time, "pauses", x.pauses);
}
template <class M>
void show(terms& to, const stream::contribution<M>& x) {
    to.object("version", x.version, "sum", x.sum);
}
template <class L>
void show(terms& to, const stream::accumulator<L>& x) {
    to.object("partition", x.partition(), "next", x.next(), "state", x.state());
}
inline void show(terms& to, const stream::detail::offset_ranges& x) {
    std::vector<stream::offset_range> all;
    for (const auto& each : x.ranges()) all.push_back({each.begin, each.end});
    show(to, all);
}
inline void show(terms& to, const stream::timestamp& x) { show(to, x.time_since_epoch().count()); }
inline void show(terms& to, const stream::line& x) { to.object("number", x.number, "id", x.id); }
inline void show(terms& to, const stream::track& x) {
    to.object("line", x.line, "partition", x.partition);
}
inline void show(terms& to, const stream::position& x) {
    to.object("offset", x.offset, "last", x.last, "digest", x.digest, "generation", x.generation);
}
inline void show(terms& to, const stream::step_key& x) {
    to.object("partition", x.partition, "line", x.line, "at", x.at, "root", x.root);
}
inline void show(terms& to, const stream::stable_cut& x) {
    to.object("offset", x.offset, "root", x.root);
}
inline void show(terms& to, const stream::partition_failure& x) {
    to.object("why", x.why, "at", x.at, "one", x.one, "other", x.other);
}
inline void show(terms& to, const stream::claim& x) {
    to.object("from", x.from, "top", x.top, "offered", x.offered, "names", x.names);
}
inline void show(terms& to, const stream::worker_word& x) {
    to.object("disk", x.disk, "line", x.line, "version", x.version, "done", x.done, "bases",
              x.bases, "idle", x.idle);
}
inline void show(terms& to, const stream::claim_key& x) {
    to.object("run", x.run, "track", x.track);
}
inline void show(terms& to, const stream::place_key& x) {
    to.object("name", x.name, "partition", x.partition);
}
inline void show(terms& to, const stream::place& x) { to.object("at", x.at, "line", x.line); }
inline void show(terms& to, const stream::named_base& x) {
    to.object("next", x.next, "begins", x.begins);
}
inline void show(terms& to, const stream::partition_report& x) {
    to.object("number", x.number, "offset", x.offset, "base_offset", x.base_offset, "watermark",
              x.watermark, "last_pane", x.last_pane, "dead_letters", x.dead_letters);
}
inline void show(terms& to, const stream::shard_key& x) {
    to.object("emitted", x.emitted, "partitions", x.partitions, "job_version", x.job_version,
              "windows", x.windows);
}
inline void show(terms& to, const stream::run_report& x) {
    to.object("clock", x.clock, "stopped", x.stopped);
}

} // namespace joinery::extras::detail
