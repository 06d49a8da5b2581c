// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../crdt/entries.hpp"
#include "../crdt/lattice.hpp"
#include "../wire/codec.hpp"
#include "certificate.hpp"
#include "detail/epoch/change_count.hpp"
#include "detail/epoch/continuity.hpp"
#include "detail/epoch/judge.hpp"
#include "detail/epoch/records.hpp"
#include "detail/epoch/summary.hpp"
#include "plan.hpp"
#include "statistics.hpp"
#include "submission.hpp"
#include "verdict.hpp"

#include <algorithm>
#include <cassert>
#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace joinery::stream {

/// One member that said two things for one epoch under one plan, or two members that counted the
/// same input; first has the smaller digest.
struct conflict_evidence {
    wire::digest plan_id;
    submission first;
    submission second;

    friend bool operator==(const conflict_evidence&, const conflict_evidence&) = default;
};

/// Which checkpoint of all members is complete and stable, decided by every replica alone.
///
/// State      floors with the certificate they were raised with; plans; (epoch, plan, member) -> at
///            most the two smallest different submissions; (epoch, plan, root) -> the submissions
///            that the root hashes, and who acknowledged it.
/// Join       maximum of the floors, union of the plans, cell by cell, root by root; then what lies
///            below the floors is dropped.
/// Value      status_of, missing, latest, evidence: functions of the state alone. A conflicting
///            submission is evidence and never chosen, nor is an epoch in which two members counted
///            the same input; only who signs two roots can split an epoch.
/// Invariant  equal states, equal bytes; nothing below the floors. Retained epochs are limited
///            by submit, not by merge, which stays lawful for every decodable value.
/// Cost       submit, merge of a delta O(log n), O(members) if input partitions are no members;
///            status, latest O(members of the epochs looked at); acknowledge O(log n) for
///            each input and epoch since the last stable one.
/// Source     bottom-k sets, quorum by signed root; rejected: reports counted without the
///            reporters' names (Arroyo), one acknowledged value per member (its status falls).
template <class Checkpoint> // so that only a program that uses it compiles it
class basic_checkpoint {
    using plan_key = detail::plan_key;
    using continuity = detail::continuity<Checkpoint>;

public:
    static constexpr std::string_view schema_name = "checkpoint";
    static constexpr unsigned schema_major = 2;
    /// So many are retained under one plan, and none begins further above an unfinished one.
    static constexpr std::uint64_t max_open_epochs = 1024;

    /// Adds a plan (members sorted here) and returns the delta. Give a new one a higher generation
    /// and `from` above the epoch that it goes on from. Precondition: wanted.valid().
    Checkpoint set_plan(plan wanted) {
        assert(wanted.valid());
        Checkpoint delta;
        if (!wanted.valid()) return delta;
        wanted.normalize();
        const plan_key key{wanted.generation, wanted.id()};
        if (all_.floor.drops(key) || all_.plans.contains(key)) return delta;
        delta.all_.plans.emplace(key, detail::plan_record{std::move(wanted)});
        apply(delta);
        return delta;
    }

    /// Says what a member's epoch is and returns the delta, which is bottom unless something was
    /// learnt. Without a plan, `what` is meant for the one that the epoch belongs to here.
    std::pair<verdict, Checkpoint> submit(submission what) {
        if (what.epoch < all_.floor.epoch) return {verdict::stale, {}};
        const plan_key* under = detail::governing(all_, what.epoch);
        if (under == nullptr) return {verdict::unknown_plan, {}};
        if (runs_ahead(what.epoch, *under)) return {verdict::future, {}};
        if (!what.plan.zero() && what.plan != under->id) return {verdict::unknown_plan, {}};
        what.plan = under->id;
        const plan& members_of = all_.plans.at(*under).what;
        if (!members_of.has(what.member)) return {verdict::not_member, {}};
        const detail::cell_key key{what.epoch, *under, what.member};
        const auto at = all_.cells.find(key);
        if (at != all_.cells.end() && at->second.holds(what)) return {verdict::duplicate, {}};
        if (!detail::groups_fit(what, members_of)) return {verdict::bad_groups, {}};
        if (continuity(all_, *under).check_submission(what)) return {verdict::bad_offsets, {}};
        if (what.base && !goes_on_from(what, *what.base)) return {verdict::bad_base, {}};
        const auto how = at == all_.cells.end() ? verdict::accepted : verdict::conflict;
        Checkpoint said;
        said.all_.cells.emplace(key, detail::cell(std::move(what)));
        Checkpoint delta = of(said.all_.difference(all_));
        apply(delta);
        return {how, std::move(delta)};
    }

    /// Why submit answers bad_offsets; nothing if the offsets are right.
    std::optional<offset_mismatch> wrong_offsets(submission what) const {
        if (const auto* under = detail::governing(all_, what.epoch); what.plan.zero() && under)
            what.plan = under->id;
        const auto at = find_plan(what.plan);
        const plan_key newest{UINT64_MAX, what.plan}; // for a plan that has not arrived
        return continuity(all_, at == all_.plans.end() ? newest : at->first).check_submission(what);
    }
    /// Why acknowledge answers bad_offsets: where input was skipped or repeated since the last
    /// stable epoch, as far as the submissions here show.
    std::optional<offset_mismatch> discontinuity(std::uint64_t epoch,
                                                 const wire::digest& plan_id) const {
        const auto at = find_plan(plan_id);
        if (at == all_.plans.end()) return std::nullopt;
        return continuity(all_, at->first).check_epoch(epoch);
    }

    /// A member vouches for the epoch as it is complete here, for instance once its worker has the
    /// bytes, and returns the delta. At most one root per member and epoch is ever signed: future
    /// means not complete yet, conflict that the member signed another root or that a submission
    /// was contradicted, bad_offsets that there is a discontinuity.
    std::pair<verdict, Checkpoint> acknowledge(std::uint64_t epoch, const wire::digest& plan_id,
                                               std::string_view member) {
        return acknowledge_all(epoch, plan_id, std::span(&member, 1));
    }

    /// The same for many members in one act, which costs as much as for one. Members that signed
    /// another root are left out: conflict if nobody is left. Unless all are members, nobody signs.
    template <class Names>
    std::pair<verdict, Checkpoint> acknowledge_all(std::uint64_t epoch, const wire::digest& plan_id,
                                                   const Names& members) {
        if (epoch < all_.floor.epoch) return {verdict::stale, {}};
        const auto entry = find_plan(plan_id);
        if (entry == all_.plans.end()) return {verdict::unknown_plan, {}};
        const auto& [under, record] = *entry;
        detail::signer_set signers;
        for (const std::string_view member : members) {
            if (!record.what.has(member)) return {verdict::not_member, {}};
            signers.add(record.what.index_of(member));
        }
        std::size_t present = 0;
        detail::for_each_cell(all_, epoch, under, record.what,
                              [&](std::size_t, const auto&) { ++present; });
        if (detail::contradicted(all_, epoch, under, record.what)) return {verdict::conflict, {}};
        if (present != record.what.members.size()) return {verdict::future, {}};
        if (discontinuity(epoch, plan_id)) return {verdict::bad_offsets, {}};
        return sign(epoch, *entry, std::move(signers));
    }

    /// Drops what lies below `epoch`, or below the certificate's epoch if that is less: keep a few
    /// epochs. Stops at a base that a retained submission goes on from. Returns the delta, bottom
    /// unless the certificate is one of a stable epoch here (of a complete one, under a plan that
    /// nobody acknowledges).
    Checkpoint raise_floor(const certificate& proof, std::uint64_t epoch = detail::last_epoch) {
        Checkpoint delta;
        const plan_key key{proof.generation, proof.plan_id};
        const plan* under = detail::find_plan(all_, key);
        if (under == nullptr) return delta;
        const auto policy = under->acks == ack_policy::nobody ? restore_policy::complete
                                                              : restore_policy::stable_only;
        const auto known = detail::certificate_of(all_, proof.epoch, key, *under, policy);
        if (!known || known->global_root != proof.global_root) return delta;
        const std::uint64_t floor =
            lowest_base((std::min)({epoch, proof.epoch, detail::floor_record::highest}));
        if (floor <= all_.floor.epoch) return delta;
        std::vector<submission> plain;
        for (const submission& each : known->submissions) plain.push_back(each.without_witness());
        auto& raised = delta.all_.floor;
        raised.epoch = floor;
        raised.newest.what = certificate::of(proof.epoch, key.generation, key.id, std::move(plain));
        raised.newest.from = under->from;
        raised.newest.acks = under->acks;
        if (const auto at = all_.acks.find({proof.epoch, key, proof.global_root});
            at != all_.acks.end() && under->acks != ack_policy::nobody)
            raised.newest.signers = at->second.signers();
        const std::uint64_t oldest =
            (std::min)(oldest_needed(floor), detail::floor_record::highest);
        if (oldest > all_.floor.generation) raised.generation = oldest;
        apply(delta);
        return delta;
    }

    /// The highest status that the epoch has under any plan.
    status status_of(std::uint64_t epoch) const {
        auto found = status::pending;
        for (const auto& [key, each] : detail::counted_plans(all_))
            found = (std::max)(found, detail::judge(all_, epoch, key, each.what));
        return found;
    }
    status status_of(std::uint64_t epoch, const wire::digest& plan_id) const {
        const auto at = find_plan(plan_id);
        if (at == all_.plans.end()) return status::pending;
        return detail::judge(all_, epoch, at->first, at->second.what);
    }

    /// The members that have not submitted under a plan; all of them for an unknown epoch.
    std::vector<std::string> missing(std::uint64_t epoch, const wire::digest& plan_id) const {
        std::vector<std::string> absent;
        const auto at = find_plan(plan_id);
        if (at == all_.plans.end()) return absent;
        for (const std::string& member : at->second.what.members)
            if (!all_.cells.contains({epoch, at->first, member})) absent.push_back(member);
        return absent;
    }
    /// The same under the plan that the epoch belongs to; none if another plan's is complete.
    std::vector<std::string> missing(std::uint64_t epoch) const {
        const plan* under = plan_for(epoch);
        if (under == nullptr || status_of(epoch) == status::complete) return {};
        return missing(epoch, under->id());
    }

    /// The certificate of the newest epoch that the policy allows, for instance without those whose
    /// bytes are nowhere to be had. Two plans for one epoch: that of the higher generation.
    std::optional<certificate> latest(restore_policy policy = restore_policy::stable_only,
                                      const std::set<std::uint64_t>& excluded = {}) const {
        return detail::newest(all_, policy, [&](std::uint64_t e) { return excluded.contains(e); });
    }
    /// The same among the epochs up to one.
    std::optional<certificate>
    latest_until(std::uint64_t epoch, restore_policy policy = restore_policy::stable_only) const {
        return detail::newest(all_, policy, [&](std::uint64_t e) { return e > epoch; });
    }

    /// The plans under which the epoch is stable, by generation: two if an old plan's members went
    /// on after its successor began.
    std::vector<wire::digest> stable_plans(std::uint64_t epoch) const {
        std::vector<wire::digest> found;
        for (const auto& [key, each] : detail::counted_plans(all_))
            if (detail::judge(all_, epoch, key, each.what) == status::stable)
                found.push_back(key.id);
        return found;
    }

    /// Every contradiction retained: of members with themselves, by epoch, plan and member; then of
    /// members with each other.
    std::vector<conflict_evidence> evidence() const {
        std::vector<conflict_evidence> found;
        for (const auto& [key, each] : all_.cells)
            if (each.conflicted())
                found.push_back({key.under.id, each.kept()[0].what, each.kept()[1].what});
        for (const auto& [key, each] : all_.plans)
            detail::for_each_epoch(all_, key, [&](std::uint64_t epoch) {
                detail::for_each_overlap(
                    all_, epoch, key, each.what, [&](const submission& a, const submission& b) {
                        const bool ordered = a.digest() < b.digest();
                        found.push_back({key.id, ordered ? a : b, ordered ? b : a});
                    });
                return true;
            });
        return found;
    }

    /// Over the retained epochs; failed_verifications is left to who verifies.
    stream::statistics statistics() const { return detail::summarise(all_); }

    std::uint64_t floor() const { return all_.floor.epoch; }
    std::uint64_t oldest_generation() const { return all_.floor.generation; }
    /// What the floor was raised with; empty before it was.
    const std::optional<certificate>& floor_certificate() const { return all_.floor.newest.what; }

    /// Identifies the state.
    wire::digest root() const { return detail::version_of(all_); }

    /// The plan an epoch's submissions fall under here, null without one.
    const plan* plan_for(std::uint64_t epoch) const {
        const plan_key* key = detail::governing(all_, epoch);
        return key == nullptr ? nullptr : &all_.plans.at(*key).what;
    }

    /// Everything retained for one epoch, under all plans, by plan, member and digest.
    std::vector<submission> submissions(std::uint64_t epoch) const {
        std::vector<submission> found;
        for (auto at = all_.cells.lower_bound({epoch, {}, {}});
             at != all_.cells.end() && at->first.epoch == epoch; ++at)
            for (const auto& each : at->second.kept()) found.push_back(each.what);
        return found;
    }

    /// f(const submission&) for everything retained, the floor's certificate included; a
    /// submission that was also acknowledged may come twice.
    template <class F>
    void for_each_submission(F f) const {
        for (const auto& entry : all_.cells)
            for (const auto& each : entry.second.kept()) f(each.what);
        for (const auto& entry : all_.acks)
            for (const auto& each : entry.second.list()) f(each);
        for (const auto* proof : {&all_.floor.newest, &all_.floor.other})
            if (proof->what)
                for (const auto& each : proof->what->submissions) f(each);
    }

    /// What a member said for an epoch under its plan; null if nothing, or if it said two things.
    const submission* find(std::uint64_t epoch, std::string_view member) const {
        const plan_key* key = detail::governing(all_, epoch);
        if (key == nullptr) return nullptr;
        const auto at = all_.cells.find({epoch, *key, std::string(member)});
        if (at == all_.cells.end() || at->second.conflicted()) return nullptr;
        return &at->second.kept().front().what;
    }

    /// See crdt::footprint.
    crdt::gauge footprint(crdt::replica_id) const { return count_.footprint(); }
    bool explains(const crdt::gauge& earlier, const Checkpoint& delta, crdt::replica_id) const {
        return count_.explains(earlier, delta.count_, delta);
    }

    bool merge(const Checkpoint& other, crdt::report* = nullptr) {
        if (&other == this) return false;
        const bool grew = all_.merge(other.all_);
        count_.note_merge(other.count_, grew);
        return grew;
    }
    Checkpoint difference(const Checkpoint& known) const { return of(all_.difference(known.all_)); }
    bool leq(const Checkpoint& other) const { return crdt::is_bottom(difference(other)); }

    template <class F>
    void for_each_entry(crdt::entry_id path, F& f) const {
        all_.for_each_entry(path, f);
    }
    template <class F>
    void touched(const Checkpoint& delta, crdt::entry_id path, F& f) const {
        all_.touched(delta.all_, path, f);
    }
    template <class F>
    void changes(const Checkpoint& delta, crdt::entry_id path, F& f) const {
        all_.changes(delta.all_, path, f);
    }
    Checkpoint fragment(crdt::entry_id path, const crdt::id_set& ids) const {
        return of(all_.fragment(path, ids));
    }
    /// A raised floor takes away what lies below it.
    bool removes() const { return all_.floor.epoch != 0 || all_.floor.generation != 0; }
    template <class F>
    void split(std::size_t max_bytes, F&& f) const {
        all_.split(max_bytes, [&](detail::records part) { f(of(std::move(part))); });
    }

    void write(wire::writer& w) const { all_.write(w); }
    void read(wire::reader& r) { all_.read(r); }

    friend bool operator==(const basic_checkpoint&, const basic_checkpoint&) = default;

private:
    using plan_entry = std::map<plan_key, detail::plan_record>::const_iterator;

    static Checkpoint of(detail::records all) {
        Checkpoint made;
        made.all_ = std::move(all);
        return made;
    }

    void apply(Checkpoint& delta) {
        if (all_.merge(delta.all_)) count_.note_change(delta.count_);
    }

    plan_entry find_plan(const wire::digest& plan_id) const {
        const auto counted = detail::counted_plans(all_);
        const auto at = std::find_if(counted.begin(), counted.end(),
                                     [&](const auto& each) { return each.first.id == plan_id; });
        return at == counted.end() ? all_.plans.end() : at;
    }

    /// Whether an epoch would be one too many, or too far above one that somebody must finish.
    bool runs_ahead(std::uint64_t epoch, const plan_key& under) const {
        if (epoch - all_.floor.epoch <= max_open_epochs && all_.cells.size() < max_open_epochs)
            return false;
        const auto at = all_.cells.lower_bound({epoch, under, {}});
        if (at != all_.cells.end() && at->first.epoch == epoch && at->first.under == under)
            return false;
        std::uint64_t retained = 0;
        bool waits = false;
        detail::for_each_epoch(all_, under, [&](std::uint64_t each) {
            ++retained;
            if (each < epoch && epoch - each > max_open_epochs) {
                const status now = detail::judge(all_, each, under, all_.plans.at(under).what);
                waits = now == status::pending || now == status::conflicted;
            }
            return !waits;
        });
        return waits || retained >= max_open_epochs;
    }

    /// Precondition: the epoch is complete and nothing in it contradicted.
    std::pair<verdict, Checkpoint> sign(std::uint64_t epoch, const plan_entry::value_type& plan,
                                        detail::signer_set signers) {
        const auto& [under, record] = plan;
        const wire::digest* known = detail::acknowledged(all_, epoch, under, record.what);
        std::vector<submission> list;
        wire::digest root;
        if (known != nullptr) {
            root = *known;
        } else {
            auto complete = detail::from_cells(all_, epoch, under, record.what);
            if (!complete) return {verdict::bad_groups, {}};
            root = complete->global_root;
            for (submission& each : complete->submissions) {
                each.worker.clear();
                each.incarnation = 0;
            }
            list = std::move(complete->submissions);
        }
        Checkpoint delta;
        detail::ack_key key{epoch, under, root};
        const auto at = all_.acks.find(key);
        if (at != all_.acks.end()) signers = signers.difference(at->second.signers());
        if (signers.empty()) return {verdict::duplicate, {}};
        signers = signers.difference(bound_elsewhere(key, record.what));
        if (signers.empty()) return {verdict::conflict, {}};
        delta.all_.acks.emplace(std::move(key), detail::ack(std::move(list), std::move(signers)));
        apply(delta);
        return {verdict::accepted, std::move(delta)};
    }

    /// The members that signed another root of the epoch, under whatever plan: one whose plan was
    /// replaced must not sign twice either.
    detail::signer_set bound_elsewhere(const detail::ack_key& root, const plan& members_of) const {
        detail::signer_set bound;
        for (auto at = all_.acks.lower_bound({root.epoch, {}, {}});
             at != all_.acks.end() && at->first.epoch == root.epoch; ++at) {
            const auto entry = all_.plans.find(at->first.under);
            if (at->first == root || entry == all_.plans.end()) continue;
            const auto& names = entry->second.what.members;
            for (std::size_t i = 0; i < names.size(); ++i)
                if (at->second.signers().contains(i) && members_of.has(names[i]))
                    bound.add(members_of.index_of(names[i]));
        }
        return bound;
    }

    /// What the member submitted for an epoch under any plan and with that root, null if nothing.
    const submission* said_with(std::uint64_t epoch, const std::string& member,
                                const wire::digest& root) const {
        for (const auto& entry : all_.plans) {
            const auto at = all_.cells.find({epoch, entry.first, member});
            if (at == all_.cells.end()) continue;
            for (const auto& each : at->second.kept())
                if (each.what.root == root) return &each.what;
        }
        return nullptr;
    }

    bool goes_on_from(const submission& what, const increment& step) const {
        if (step.base_epoch >= what.epoch) return false;
        const submission* base = said_with(step.base_epoch, what.member, step.base_root);
        if (base == nullptr || step.length > increment::max_chain) return false;
        return step.length == 1 + (base->base ? base->base->length : 0);
    }

    std::uint64_t lowest_base(std::uint64_t wanted) const {
        std::uint64_t lowest = wanted;
        for (auto at = all_.cells.lower_bound({wanted, {}, {}}); at != all_.cells.end(); ++at) {
            for (const auto& each : at->second.kept()) {
                const submission* link = &each.what;
                // No chain that submit takes is longer; in received ones the sender has the choice.
                for (std::uint64_t i = 0; i < increment::max_chain; ++i) {
                    if (link == nullptr || !link->base) break;
                    const increment& step = *link->base;
                    link = said_with(step.base_epoch, link->member, step.base_root);
                    if (link != nullptr) lowest = (std::min)(lowest, step.base_epoch);
                }
            }
        }
        return lowest;
    }

    /// A plan is retired only when nothing retained was said under it or an older one.
    std::uint64_t oldest_needed(std::uint64_t floor) const {
        const plan_key* first = detail::governing(all_, floor);
        std::uint64_t oldest = first == nullptr ? 0 : first->generation;
        for (auto at = all_.cells.lower_bound({floor, {}, {}}); at != all_.cells.end(); ++at)
            oldest = (std::min)(oldest, at->first.under.generation);
        for (auto at = all_.acks.lower_bound({floor, {}, {}}); at != all_.acks.end(); ++at)
            oldest = (std::min)(oldest, at->first.under.generation);
        return oldest;
    }

    detail::records all_;
    detail::change_count count_;
};

class checkpoint : public basic_checkpoint<checkpoint> {
public:
    checkpoint() = default;
};

} // namespace joinery::stream
