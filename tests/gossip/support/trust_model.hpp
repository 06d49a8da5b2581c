// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

namespace gossip_test {

// What the rules of trust come to in the end, when nothing is lost any more: no datagram, code or
// timer is in it, and no header of gossip/.
class trust_model {
public:
    using keys = std::vector<int>; // the newest first
    struct process {
        std::uint64_t life = 0;
        keys has;
    };
    using listed = std::set<std::pair<std::uint64_t, std::string>>; // lives and their addresses

    explicit trust_model(std::set<std::string> seeds) : seeds_(std::move(seeds)) {}

    // Whoever was there before is gone.
    void start(const std::string& at, const process& fresh) {
        there_[at] = fresh;
        ever_.emplace(fresh.life, at);
    }
    void stop(const std::string& at) { there_.erase(at); }
    void move(const std::string& from, const std::string& to) {
        start(to, process(there_.at(from)));
        stop(from);
    }
    const std::map<std::string, process>& there() const { return there_; }
    // Nobody ever lists somebody who was never there.
    bool was_there(std::uint64_t life, const std::string& at) const {
        return ever_.contains({life, at});
    }

    // The newest key that the first one has and the second one takes.
    std::optional<int> key_of(const std::string& a, const std::string& b) const {
        const keys& theirs = there_.at(b).has;
        for (const int each : there_.at(a).has)
            if (std::find(theirs.begin(), theirs.end(), each) != theirs.end()) return each;
        return std::nullopt;
    }

    // All that may be members for each other: whoever is there and has a key in common.
    listed may_list(const std::string& at) const {
        listed all;
        for (const auto& [address, each] : there_)
            if (address != at && key_of(at, address)) all.emplace(each.life, address);
        return all;
    }
    // Those of them that must be: one of two knows the other as a seed, or somebody has told one of
    // them, who asks under the key under which it was told.
    listed must_list(const std::string& at) const {
        std::set<std::pair<std::string, std::string>> met;
        for (const auto& [a, one] : there_)
            for (const auto& [b, other] : there_)
                if (a != b && key_of(a, b) && (seeds_.contains(a) || seeds_.contains(b)))
                    met.emplace(a, b);
        for (std::size_t before = 0; before != met.size();) {
            before = met.size();
            for (const auto& [a, teller] : std::set(met))
                for (const auto& [b, c] : std::set(met))
                    if (b == teller && a != c &&
                        (takes(c, *key_of(a, b)) || takes(a, *key_of(b, c))))
                        met.emplace(a, c);
        }
        listed all;
        for (const auto& [a, b] : met)
            if (a == at) all.emplace(there_.at(b).life, b);
        return all;
    }

    // A datagram counts as it was made, once, and only for who was there then.
    void make(std::uint64_t digest) { open_[digest] = ever_.empty() ? 0 : ever_.rbegin()->first; }
    bool take(std::uint64_t digest, const std::string& at) {
        const auto made = open_.find(digest);
        if (made == open_.end() || there_.at(at).life > made->second) return false;
        open_.erase(made);
        return true;
    }
    bool is_open(std::uint64_t digest) const { return open_.contains(digest); }

    // Bytes that seemed to come from an address, or told of it; and how many all may send there as
    // long as it has not spoken.
    void name(const std::string& address, std::size_t bytes) { named_[address] += bytes; }
    std::size_t may_draw(const std::string& address) const {
        const auto at = named_.find(address);
        return at == named_.end() ? 0 : 3 * at->second;
    }

private:
    bool takes(const std::string& at, int key) const {
        const keys& all = there_.at(at).has;
        return std::find(all.begin(), all.end(), key) != all.end();
    }

    std::map<std::string, process> there_;
    listed ever_;
    std::set<std::string> seeds_;
    std::map<std::uint64_t, std::uint64_t> open_; // and the newest life when they were made
    std::map<std::string, std::size_t> named_;
};

} // namespace gossip_test
