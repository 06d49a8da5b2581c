// SPDX-License-Identifier: Apache-2.0
#pragma once
#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <limits>
#include <map>
#include <set>
#include <string>
#include <utility>
#include <vector>

// A text as plain as can be, to compare with: it uses nothing of the library. Each element has the
// whole list of numbers that says where it is, and everything is sorted anew when it is read.
namespace text_model {

/// A mistake to be found by the comparison.
enum class bug {
    none,
    siblings_without_owner,   // 1
    below_without_later_ones, // 2
    own_content_stays,        // 3
    delta_claims_everything,  // 4
    erase_claims_nothing,     // 5
    counters_of_what_is_left, // 6
    goes_on_anywhere,         // 7
    left_in_typing_order,     // 8
    cut_without_rank,         // 9
    answer_claims_everything, // 10
    anchor_names_element,     // 11
    runs_as_they_came,        // 12
    bunches_as_they_came,     // 13
    paths_never_cut,          // 14
    only_new_bunches_cut,     // 15
};

using number = std::int64_t;
using numbers = std::vector<number>;
using dot = std::pair<number, number>; ///< replica and counter

struct element {
    numbers path; ///< at, side (0 left, 2 right), rank, birth, owner of each step
    number index = 0;
    char value = 0;
    std::size_t came = 0; ///< when it was first heard of here

    numbers key() const {
        numbers all = path;
        all.insert(all.end(), {index, 1});
        return all;
    }
};

/// What an insertion chose.
struct chosen {
    numbers path;
    int way = 1;
};

class text {
public:
    text(bug planted = bug::none) : bug_(planted) {}

    std::set<dot> seen;
    std::map<dot, element> live;

    std::vector<dot> order() const {
        std::vector<dot> all;
        for (const auto& [d, e] : live) all.push_back(d);
        std::sort(all.begin(), all.end(), [&](const dot& a, const dot& b) {
            return std::pair(live.at(a).key(), a) < std::pair(live.at(b).key(), b);
        });
        return all;
    }
    std::string value() const {
        std::string all;
        for (const dot& d : order()) all += live.at(d).value;
        return all;
    }

    void merge(const text& other) {
        std::map<dot, element> joined;
        for (const auto& [d, mine] : live) {
            const auto theirs = other.live.find(d);
            if (theirs == other.live.end()) {
                if (!other.seen.contains(d)) joined.emplace(d, mine);
                continue;
            }
            const bool stays = std::pair(theirs->second.key(), theirs->second.value) <=
                               std::pair(mine.key(), mine.value);
            joined.emplace(d, stays || bug_ == bug::own_content_stays ? mine : theirs->second);
        }
        for (auto [d, theirs] : other.live)
            if (!live.contains(d) && !seen.contains(d)) {
                theirs.came = ++clock_;
                joined.emplace(d, theirs);
            }
        live = std::move(joined);
        seen.insert(other.seen.begin(), other.seen.end());
    }

    text insert(number self, std::size_t at, const std::string& added) {
        text delta(bug_);
        if (added.empty()) return delta;
        const auto all = order();
        const element* const a = at == 0 ? nullptr : &live.at(all[at - 1]);
        const element* const b = at == all.size() ? nullptr : &live.at(all[at]);
        const auto n = static_cast<number>(added.size());
        const auto first = next(self);
        const auto [path, way] = place(self, first, n, a, b);
        for (number i = 0; i < n; ++i) {
            const bool turned = way < 0 && bug_ != bug::left_in_typing_order;
            const auto counter = first + (turned ? n - 1 - i : i);
            delta.live[{self, counter}] = {path, way * counter, added[static_cast<std::size_t>(i)],
                                           0};
            delta.seen.insert({self, counter});
        }
        if (bug_ == bug::delta_claims_everything) delta.seen.insert(seen.begin(), seen.end());
        merge(delta);
        return delta;
    }
    text erase(std::size_t at, std::size_t n) {
        text delta(bug_);
        const auto all = order();
        for (auto i = at; i < at + n; ++i) delta.seen.insert(all[i]);
        merge(delta);
        if (bug_ == bug::erase_claims_nothing) delta.seen.clear();
        return delta;
    }

    /// What lives here, and of the dots that another one holds those that are gone here.
    text answer(const text& asking) const {
        text all = *this;
        all.seen.clear();
        for (const auto& [d, e] : live) all.seen.insert(d);
        for (const auto& [d, e] : asking.live)
            if (seen.contains(d)) all.seen.insert(d);
        if (bug_ == bug::answer_claims_everything) all.seen = seen;
        return all;
    }

    struct anchor {
        numbers key; ///< none at an end
        dot named;
        bool before = true;
    };
    anchor anchor_at(std::size_t at, bool before) const {
        const auto all = order();
        if (before ? at == all.size() : at == 0) return {{}, {}, before};
        const dot& d = all[before ? at : at - 1];
        return {live.at(d).key(), d, before};
    }
    std::size_t offset(const anchor& of) const {
        const auto all = order();
        if (of.key.empty()) return of.before ? all.size() : 0;
        if (bug_ == bug::anchor_names_element) {
            const auto found = std::find(all.begin(), all.end(), of.named);
            if (found == all.end()) return 0;
            return static_cast<std::size_t>(found - all.begin()) + (of.before ? 0 : 1);
        }
        return static_cast<std::size_t>(std::count_if(all.begin(), all.end(), [&](const dot& d) {
            const auto key = live.at(d).key();
            return key < of.key || (!of.before && key == of.key);
        }));
    }

    /// The bytes of the wire format.
    std::string bytes() const;

    std::size_t longest_path() const {
        std::size_t most = 0;
        for (const auto& [d, e] : live) most = std::max(most, e.path.size() / 5);
        return most;
    }

private:
    static constexpr std::size_t kept = 8;

    number next(number self) const {
        number last = 0;
        if (bug_ == bug::counters_of_what_is_left) {
            for (const auto& [d, e] : live)
                if (d.first == self) last = std::max(last, d.second);
        } else {
            for (const dot& d : seen)
                if (d.first == self) last = std::max(last, d.second);
        }
        return last + 1;
    }

    numbers below(const numbers& path, number at, number side, number rank, number birth,
                  number owner) const {
        numbers all = path;
        all.insert(all.end(),
                   {at, side, rank, birth, bug_ == bug::siblings_without_owner ? 0 : owner});
        return all;
    }
    static bool starts(const numbers& all, const numbers& with) {
        return all.size() >= with.size() && std::equal(with.begin(), with.end(), all.begin());
    }
    bool lies_below(const element& a, const element& b) const {
        const auto key = b.key();
        const auto n = a.path.size();
        if (!starts(key, a.path) || key.size() <= n) return false;
        const bool hangs = key[n] == a.index && key[n + 1] == 2;
        if (bug_ == bug::below_without_later_ones) return hangs;
        return hangs || (a.index > 0 && key[n] > a.index);
    }

    chosen place(number self, number first, number n, const element* a, const element* b) const {
        const auto fits = [&](const numbers& path, number index) {
            const auto key = element{path, index, 0, 0}.key();
            return bug_ == bug::goes_on_anywhere ||
                   ((a == nullptr || a->key() < key) && (b == nullptr || key < b->key()));
        };
        const auto owns = [&](const element* e) { return e != nullptr && e->path.back() == self; };
        chosen made;
        const element* near = a;
        if (owns(a) && a->index > 0 && fits(a->path, first)) {
            made.path = a->path;
        } else if (a != nullptr && (b == nullptr || !lies_below(*a, *b))) {
            made.path = below(a->path, a->index, 2, 0, first, self);
        } else if (owns(b) && fits(b->path, -first) && fits(b->path, -(first + n - 1))) {
            made = {b->path, -1};
            near = b;
        } else if (b != nullptr) {
            made.path = below(b->path, b->index, 0, 0, first, self);
            near = b;
        } else {
            return {below({}, 0, 2, 0, first, self), 1};
        }
        return cut(made, near, near == a ? 1 : -1, self, first, a, b);
    }
    chosen cut(const chosen& made, const element* near, number towards, number self, number first,
               const element* a, const element* b) const {
        if (bug_ == bug::paths_never_cut) return made;
        if (bug_ == bug::only_new_bunches_cut && made.path == near->path) return made;
        std::size_t shared = 0;
        if (a != nullptr && b != nullptr)
            while (shared + 5 <= a->path.size() && shared + 5 <= b->path.size() &&
                   std::equal(a->path.begin(), a->path.begin() + std::ptrdiff_t(shared) + 5,
                              b->path.begin()))
                shared += 5;
        if (made.path.size() <= shared + 10 * kept) return made;
        chosen beside{{near->path.begin(), near->path.begin() + std::ptrdiff_t(shared + 5 * kept)},
                      1};
        if (bug_ != bug::cut_without_rank) beside.path.end()[-3] += towards;
        beside.path.end()[-2] = first;
        beside.path.end()[-1] = self;
        return beside;
    }

    bug bug_;
    std::size_t clock_ = 0;
};

class byte_string {
public:
    void varint(std::uint64_t n) {
        for (; n > 127; n >>= 7U) all += static_cast<char>((n & 127U) | 128U);
        all += static_cast<char>(n);
    }
    static std::uint64_t zigzag(number n) {
        return n >= 0 ? std::uint64_t(n) * 2 : std::uint64_t(-n) * 2 - 1;
    }
    void replica(number id) {
        for (unsigned i = 0; i < 8; ++i) all += static_cast<char>(id >> (8 * i) & 255);
    }
    std::string all;
};

inline std::string text::bytes() const {
    struct run {
        numbers path;
        number first, count;
        std::size_t came;
    };
    std::vector<run> runs;
    std::string letters;
    std::vector<std::pair<std::size_t, numbers>> wanted; // paths by when they are needed
    for (const dot& d : order()) {
        const element& e = live.at(d);
        letters += e.value;
        const bool as_came = bug_ == bug::runs_as_they_came;
        if (!runs.empty() && runs.back().path == e.path &&
            runs.back().first + runs.back().count == e.index &&
            (!as_came || runs.back().came + 1 == e.came))
            ++runs.back().count;
        else
            runs.push_back({e.path, e.index, 1, e.came});
        runs.back().came = e.came;
        wanted.emplace_back(bug_ == bug::bunches_as_they_came ? e.came : wanted.size(), e.path);
    }
    std::stable_sort(wanted.begin(), wanted.end(),
                     [](const auto& a, const auto& b) { return a.first < b.first; });
    std::vector<numbers> bunches;
    const auto find = [&](const numbers& path) {
        return std::find(bunches.begin(), bunches.end(), path) - bunches.begin();
    };
    for (const auto& [when, path] : wanted)
        for (std::size_t n = 5; n <= path.size(); n += 5) {
            const numbers part(path.begin(), path.begin() + std::ptrdiff_t(n));
            if (find(part) == std::ssize(bunches)) bunches.push_back(part);
        }

    byte_string to;
    std::map<number, std::vector<std::pair<number, number>>> known;
    for (const auto& [replica, counter] : seen) {
        auto& all = known[replica];
        if (!all.empty() && all.back().second + 1 == counter)
            ++all.back().second;
        else
            all.emplace_back(counter, counter);
    }
    to.varint(known.size());
    std::vector<number> owners;
    for (const auto& [replica, all] : known) {
        owners.push_back(replica);
        to.replica(replica);
        to.varint(all.size());
        number floor = 1;
        for (const auto& [first, last] : all) {
            to.varint(std::uint64_t(first - floor));
            to.varint(std::uint64_t(last - first));
            floor = last + 2;
        }
    }
    std::set<number> others;
    for (const numbers& path : bunches)
        if (!known.contains(path.back())) others.insert(path.back());
    to.varint(others.size());
    for (const number each : others) to.replica(each);
    owners.insert(owners.end(), others.begin(), others.end());
    const auto owner = [&](number id) {
        return std::find(owners.begin(), owners.end(), id) - owners.begin();
    };

    to.varint(bunches.size());
    for (std::ptrdiff_t i = 0; i < std::ssize(bunches); ++i) {
        const numbers& path = bunches[std::size_t(i)];
        const numbers above(path.begin(), path.end() - 5);
        const number at = path.end()[-5], rank = path.end()[-3], birth = path.end()[-2];
        const number size = std::abs(at), parent = above.empty() ? 0 : above.end()[-2];
        const auto inherited = above.empty() ? 0 : owner(above.back());
        const auto back = above.empty() ? i + 1 : i - find(above);
        const bool other = owner(path.back()) != inherited || birth <= size;
        const unsigned more = (at < 0 ? 1U : 0U) + (rank != 0 ? 2U : 0U) + (other ? 4U : 0U);
        to.varint(std::uint64_t(size - parent) * 8 + (path.end()[-4] == 2 ? 4 : 0) +
                  (back > 1 ? 2 : 0) + (more != 0 ? 1 : 0));
        if (back > 1) to.varint(std::uint64_t(back - 2));
        if (more != 0) to.varint(more);
        if (rank != 0) to.varint(byte_string::zigzag(rank));
        if (other) to.varint(std::uint64_t(owner(path.back())));
        to.varint(std::uint64_t(other ? birth : birth - size - 1));
    }
    to.varint(runs.size());
    std::map<std::ptrdiff_t, number> expected;
    std::ptrdiff_t before = 0;
    for (const run& each : runs) {
        const auto bunch = find(each.path);
        const auto next = expected.emplace(bunch, each.path.end()[-2]).first;
        const auto jump = each.first - next->second;
        to.varint(byte_string::zigzag(bunch - before) * 2 + (jump != 0 ? 1 : 0));
        if (jump != 0) to.varint(byte_string::zigzag(jump));
        to.varint(std::uint64_t(each.count - 1));
        next->second = each.first + each.count;
        before = bunch;
    }
    to.varint(letters.size());
    return to.all + letters;
}

} // namespace text_model
