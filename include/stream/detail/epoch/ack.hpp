// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../wire/codec.hpp"
#include "../../certificate.hpp"
#include "../../submission.hpp"
#include "keys.hpp"
#include "signer_set.hpp"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <string>
#include <utility>
#include <vector>

namespace joinery::stream::detail {

/// The acknowledgements of one root.
///
/// State      the submissions that the root hashes, without witnesses, or none yet; the signers.
/// Join       the list from whoever has it, the union of the signers.
/// Invariant  a list hashes to the root; not both empty in a checkpoint.
///            The list stands here so that evidence of a conflict, which may push a submission out
///            of its cell, never takes what an acknowledged certificate is made of.
class ack {
public:
    ack() = default;
    ack(std::vector<submission> list, signer_set signers)
        : list_(std::move(list)), signers_(std::move(signers)) {}

    const std::vector<submission>& list() const { return list_; }
    bool empty() const { return list_.empty() && signers_.empty(); }
    const signer_set& signers() const { return signers_; }

    bool merge(const ack& other) {
        bool grew = false;
        // Two lists under one root would be a collision: the greater wins.
        if (precedes(list_, other.list_)) {
            auto whole = other.list_; // an assignment that fails would leave a mixture
            list_ = std::move(whole);
            grew = true;
        }
        grew |= signers_.merge(other.signers_);
        return grew;
    }

    /// What `known` lacks, possibly nothing.
    ack difference(const ack& known) const {
        ack lacking;
        if (precedes(known.list_, list_)) lacking.list_ = list_;
        lacking.signers_ = signers_.difference(known.signers_);
        return lacking;
    }

    void write(wire::writer& w) const {
        w.varint(list_.size());
        for (const submission& each : list_) {
            wire::put(w, each.member);
            each.write_claim(w);
        }
        signers_.write(w);
    }
    void read(wire::reader& r, const ack_key& key) {
        list_.clear();
        for (auto n = r.count(24, 3 * sizeof(submission)); n > 0 && r.ok(); --n) {
            submission each;
            each.epoch = key.epoch;
            each.plan = key.under.id;
            wire::get(r, each.member);
            each.read_claim(r);
            if (!list_.empty() && list_.back().member >= each.member)
                return r.fail(wire::errc::non_canonical);
            list_.push_back(std::move(each));
        }
        signers_.read(r);
        if (!r.ok()) return;
        if (empty()) return r.fail(wire::errc::non_canonical);
        if (!list_.empty() &&
            certificate::of(key.epoch, key.under.generation, key.under.id, list_).global_root !=
                key.root)
            r.fail(wire::errc::bad_value);
    }

    friend bool operator==(const ack&, const ack&) = default;

private:
    static bool precedes(const std::vector<submission>& a, const std::vector<submission>& b) {
        return std::lexicographical_compare(
            a.begin(), a.end(), b.begin(), b.end(),
            [](const submission& x, const submission& y) { return x.content() < y.content(); });
    }

    std::vector<submission> list_;
    signer_set signers_;
};

} // namespace joinery::stream::detail
