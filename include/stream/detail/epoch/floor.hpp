// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../crdt/entries.hpp"
#include "../../../wire/codec.hpp"
#include "../../../wire/hash.hpp"
#include "../../certificate.hpp"
#include "../../plan.hpp"
#include "keys.hpp"
#include "signer_set.hpp"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <tuple>
#include <utility>

namespace joinery::stream::detail {

/// Why a floor may rise: a certificate without witnesses, and a quorum of its plan that signed it.
/// The certificate names the plan, its members and key groups; here is the rest of it.
struct floor_proof {
    std::optional<certificate> what;
    std::uint64_t from = 0;
    ack_policy acks = ack_policy::nobody;
    signer_set signers;

    /// Whether there is such a plan, and enough of its members signed.
    bool holds() const {
        const plan under = made_under();
        return under.valid() && under.id() == what->plan_id &&
               (acks == ack_policy::nobody ||
                signers.count(under.members.size()) >= under.quorum());
    }

    void write(wire::writer& w) const {
        what->write(w);
        w.varint(from);
        w.u8(static_cast<std::uint8_t>(acks));
        signers.write(w);
    }
    void read(wire::reader& r) {
        what.emplace().read(r);
        from = r.varint();
        const auto policy = r.u8();
        signers.read(r);
        if (!r.ok()) return;
        acks = static_cast<ack_policy>(policy);
        if (policy > static_cast<std::uint8_t>(ack_policy::all) || !holds())
            r.fail(wire::errc::bad_value);
    }

    friend bool operator==(const floor_proof&, const floor_proof&) = default;

    /// By epoch first.
    static bool older(const floor_proof& a, const floor_proof& b) {
        if (!a.what || !b.what) return !a.what && b.what;
        if (*a.what != *b.what) return *a.what < *b.what;
        return std::tie(a.from, a.acks, a.signers) < std::tie(b.from, b.acks, b.signers);
    }
    /// By generation first.
    static bool lower(const floor_proof& a, const floor_proof& b) {
        if (!a.what || !b.what || a.what->generation == b.what->generation) return older(a, b);
        return a.what->generation < b.what->generation;
    }

private:
    plan made_under() const {
        plan under{what->generation, {}, from, {}, acks};
        std::size_t groups = 0;
        for (const submission& each : what->submissions) groups += each.groups.size();
        under.owners.resize(groups);
        for (const submission& each : what->submissions) {
            const auto self = static_cast<std::uint32_t>(under.members.size());
            for (const group_root& of : each.groups) under.owners[of.group] = self;
            under.members.push_back(each.member);
        }
        return under;
    }
};

/// Below what everything is dropped, and why that may be.
///
/// State      the oldest epoch and the oldest generation retained; of the proofs with which a floor
///            was raised, the one of the newest epoch and, if that is another, the one of the
///            highest generation.
/// Join       maximum of each.
/// Invariant  no floor is above what its proof is about: a replica that missed everything can
///            restore, and nobody drops what the members of a plan did not agree to drop.
struct floor_record {
    /// Higher floors are refused, so that there is always an epoch and a generation above them.
    static constexpr std::uint64_t highest = std::uint64_t{1} << 63U;

    std::uint64_t epoch = 0;
    std::uint64_t generation = 0;
    floor_proof newest;
    floor_proof other;

    bool empty() const { return epoch == 0 && generation == 0 && !newest.what; }
    bool drops(const plan_key& key) const { return key.generation < generation; }
    bool drops(const cell_key& key) const { return key.epoch < epoch || drops(key.under); }
    bool drops(const ack_key& key) const { return key.epoch < epoch || drops(key.under); }

    bool merge(const floor_record& from) {
        if (!grows_by(from)) return false;
        floor_record joined = *this; // whole or not at all: a floor without its proof is no value
        joined.epoch = (std::max)(epoch, from.epoch);
        joined.generation = (std::max)(generation, from.generation);
        joined.newest = (std::max)(newest, from.newest, floor_proof::older);
        joined.other = (std::max)(of_plan(), from.of_plan(), floor_proof::lower);
        if (joined.other == joined.newest) joined.other = {};
        *this = std::move(joined);
        return true;
    }

    /// What `known` lacks; a floor brings its proofs along.
    floor_record difference(const floor_record& known) const {
        if (!known.grows_by(*this)) return {};
        floor_record lacking = *this;
        if (epoch <= known.epoch) lacking.epoch = 0;
        if (generation <= known.generation) lacking.generation = 0;
        return lacking;
    }

    static crdt::entry_id entry(crdt::entry_id path) { return wire::mix(path, wire::mix(0, 0)); }
    wire::digest version() const { return empty() ? wire::digest{} : version_of(*this); }

    void write(wire::writer& w) const {
        w.varint(epoch);
        w.varint(generation);
        w.u8(!newest.what ? 0 : !other.what ? 2 : 3);
        if (newest.what) newest.write(w);
        if (other.what) other.write(w);
    }
    /// Returns true for a floor of 0.1, which has a certificate alone: see settle().
    bool read(wire::reader& r) {
        *this = {};
        epoch = r.varint();
        generation = r.varint();
        const auto form = r.u8();
        if (form == 1) newest.what.emplace().read(r);
        if (form >= 2) newest.read(r);
        if (form == 3) other.read(r);
        if (!r.ok()) return false;
        if (form > 3 || !fits(newest.what) || !fits(other.what)) r.fail(wire::errc::bad_value);
        const bool ordered = floor_proof::older(other, newest) && floor_proof::lower(newest, other);
        if (form == 3 && !ordered) r.fail(wire::errc::non_canonical);
        if (form == 1 || !r.ok()) return r.ok();
        const std::uint64_t most = newest.what ? newest.what->epoch : 0;
        const std::uint64_t youngest = newest.what ? of_plan().what->generation : 0;
        if (epoch > (std::min)(most, highest) || generation > (std::min)(youngest, highest))
            r.fail(wire::errc::bad_value);
        return false;
    }

    /// For a floor of 0.1: the plan and the signers from the records beside it.
    /// Without them it does not count.
    void settle(const plan* under, const signer_set* signers) {
        if (under != nullptr) {
            newest.from = under->from;
            newest.acks = under->acks;
        }
        if (signers != nullptr) newest.signers = *signers;
        if (under == nullptr || !newest.holds() || epoch > (std::min)(newest.what->epoch, highest))
            *this = {};
        else
            generation = (std::min)(generation, newest.what->generation);
    }

    friend bool operator==(const floor_record&, const floor_record&) = default;

private:
    const floor_proof& of_plan() const { return other.what ? other : newest; }

    bool grows_by(const floor_record& from) const {
        return epoch < from.epoch || generation < from.generation ||
               floor_proof::older(newest, from.newest) ||
               floor_proof::lower(of_plan(), from.of_plan());
    }

    static bool fits(const std::optional<certificate>& what) {
        return !what || std::all_of(what->submissions.begin(), what->submissions.end(),
                                    [](const submission& each) {
                                        return each.worker.empty() && each.incarnation == 0;
                                    });
    }
};

} // namespace joinery::stream::detail
