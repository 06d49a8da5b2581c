// SPDX-License-Identifier: Apache-2.0
// Has generated cases.
// Random histories of three replicas, played with the library and with a plain model: values,
// bytes, anchors and repair agree. That the comparison is worth something, 15 mistakes in the model
// show.
#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdint>
#include <cstdlib>
#include <string>
#include <utility>
#include <vector>

#include <doctest/doctest.h>

#include <crdt/list.hpp>
#include <crdt/text.hpp>
#include <gossip/random.hpp>

#include "../support/laws.hpp"
#include "../support/text_model.hpp"

namespace laws_text_model_test {

namespace crdt = joinery::crdt;
namespace wire = joinery::wire;
using text_model::bug;

namespace {

using letter_list = crdt::list<std::uint8_t>;

// A text, a list and their model, which do the same.
struct both {
    crdt::text real;
    letter_list listed;
    text_model::text model;

    bool agree() const {
        const std::string value = model.value();
        const auto bytes = wire::encode_nested(real);
        auto of_list = bytes; // the same without the length of the text
        const auto end = of_list.end() - std::ssize(value);
        of_list.erase(end - static_cast<std::ptrdiff_t>(wire::encoded_size(value.size())), end);
        return real.value() == value && std::string(listed.begin(), listed.end()) == value &&
               std::string(reinterpret_cast<const char*>(bytes.data()), bytes.size()) ==
                   model.bytes() &&
               wire::encode_nested(listed) == of_list;
    }
    void merge(const both& other) {
        real.merge(other.real);
        listed.merge(other.listed);
        model.merge(other.model);
    }
    both insert(std::size_t self, std::size_t at, const std::string& added) {
        return {real.insert({self}, at, added),
                listed.insert({self}, at, std::vector<std::uint8_t>(added.begin(), added.end())),
                model.insert(std::int64_t(self), at, added)};
    }
    both erase(std::size_t self, std::size_t at, std::size_t n) {
        return {real.erase({self}, at, n), listed.erase({self}, at, n), model.erase(at, n)};
    }
};

// What `from` answers when `to` asks for all entries that either has.
template <class Sequence>
Sequence answer(const Sequence& from, const Sequence& to) {
    std::vector<crdt::entry_id> ids;
    for (const Sequence* each : {&from, &to})
        crdt::for_each_entry(*each, [&](crdt::entry_id id, const auto&) { ids.push_back(id); });
    const crdt::id_set all(ids);
    return crdt::answer(from, all, crdt::held(to, all));
}

class history {
public:
    history(bug planted, std::uint64_t seed) : random_(seed) {
        for (auto& each : replicas_) each.model = text_model::text(planted);
    }

    // Whether both agree until the end.
    bool run() {
        for (auto steps = 3 + random_.below(25); steps != 0; --steps) {
            if (!act()) return false;
        }
        return repair() && std::all_of(deltas_.begin(), deltas_.end(),
                                       [](const both& each) { return each.agree(); });
    }

private:
    std::string letters(std::uint64_t n) {
        std::string all;
        for (; n != 0; --n) all += static_cast<char>('a' + next_++ % 26);
        return all;
    }
    std::size_t place(std::size_t size) {
        if (random_.chance(1, 3)) return random_.chance(1, 2) ? 0 : size;
        return static_cast<std::size_t>(random_.below(size + 1));
    }

    bool act() {
        const auto who = static_cast<std::size_t>(random_.below(3));
        both& here = replicas_[who];
        const auto size = here.real.size();
        if (size != here.model.live.size()) return false;
        const auto what = random_.below(100);
        if (what < 45 || deltas_.empty()) {
            deltas_.push_back(here.insert(who + 1, place(size), letters(1 + random_.below(3))));
        } else if (what < 62 && size != 0) {
            const auto at = static_cast<std::size_t>(random_.below(size));
            const auto n = 1 + random_.below(random_.chance(1, 8) ? size - at : 1);
            deltas_.push_back(here.erase(who + 1, at, static_cast<std::size_t>(n)));
        } else if (what < 66) {
            in_turn(here);
        } else if (what < 72) {
            return check_anchor(here);
        } else {
            for (auto n = 1 + random_.below(4); n != 0; --n)
                here.merge(deltas_[static_cast<std::size_t>(random_.below(deltas_.size()))]);
        }
        return here.agree();
    }
    // Many turns of two writers at one place, which lies at the end of what was written so or in
    // the middle; then little of it is left. Sometimes they use the dots of others.
    void in_turn(both& here) {
        const auto start = place(here.real.size());
        const bool middle = random_.chance(1, 2);
        const auto turns = 10 + random_.below(20);
        const auto writer = random_.chance(1, 4) ? 1 : 10 + 2 * next_;
        for (std::uint64_t i = 0; i < turns; ++i)
            deltas_.push_back(
                here.insert(writer + random_.below(2), start + (middle ? i / 2 : i), letters(1)));
        if (random_.chance(1, 2)) return;
        const auto keep = start + turns / 2;
        const auto size = here.real.size();
        if (keep + 1 < size) deltas_.push_back(here.erase(1, keep + 1, size - keep - 1));
        if (keep != 0) deltas_.push_back(here.erase(1, 0, keep));
        deltas_.push_back(here.insert(writer + random_.below(2), 1, letters(2)));
    }
    bool check_anchor(both& here) {
        const auto at = place(here.real.size());
        const bool before = random_.chance(1, 2);
        const auto real = here.real.anchor(at, before ? crdt::before : crdt::after);
        const auto model = here.model.anchor_at(at, before);
        for (both each : replicas_) {
            if (each.real.offset(real) != each.model.offset(model)) return false;
            if (each.listed.offset(real) != each.model.offset(model)) return false;
            each.merge(here);
            if (each.real.offset(real) != each.model.offset(model)) return false;
        }
        return true;
    }
    // Entries, both ways, without an exchange of contexts.
    bool repair() {
        both &a = replicas_[0], &b = replicas_[1];
        const both to_a{answer(b.real, a.real), answer(b.listed, a.listed),
                        b.model.answer(a.model)};
        b.merge({answer(a.real, b.real), answer(a.listed, b.listed), a.model.answer(b.model)});
        a.merge(to_a);
        return a.agree() && b.agree() && a.real.value() == b.real.value();
    }

    joinery::gossip::random random_;
    std::array<both, 3> replicas_;
    std::vector<both> deltas_;
    std::uint64_t next_ = 0;
};

// In which of so many histories a mistake shows first; 0 if in none.
std::uint64_t found(bug planted, std::uint64_t histories) {
    for (std::uint64_t seed = 1; seed <= histories; ++seed)
        if (!history(planted, seed).run()) return seed;
    return 0;
}

// Every sequence of insertions, erasures and merges of three replicas, up to a length.
class every_history {
public:
    explicit every_history(std::size_t length) { go({}, {}, length); }

    std::uint64_t checked = 0;
    std::uint64_t wrong = 0;

private:
    using world = std::array<both, 3>;

    void go(const world& now, const std::vector<both>& deltas, std::size_t left) {
        ++checked;
        if (!meet(deltas)) ++wrong;
        if (left == 0 || wrong != 0) return;
        for (std::size_t i = 0; i < 3; ++i) {
            const auto next = [&](auto change) {
                world then = now;
                auto all = deltas;
                all.push_back(change(then[i]));
                if (!then[i].agree()) ++wrong;
                go(then, all, left - 1);
            };
            const auto size = now[i].real.size();
            const std::string letter(1, checked % 2 == 0 ? 'a' : 'b');
            for (std::size_t at = 0; at <= size; ++at)
                next([&](both& here) { return here.insert(i + 1, at, letter); });
            for (std::size_t at = 0; at < size; ++at)
                next([&](both& here) { return here.erase(i + 1, at, 1); });
            for (std::size_t j = 0; j < 3; ++j) {
                world then = now;
                then[i].merge(now[j]);
                if (then[i].real != now[i].real) go(then, deltas, left - 1);
            }
        }
    }
    // All deltas, forwards and backwards.
    static bool meet(const std::vector<both>& deltas) {
        both one, other;
        for (std::size_t i = 0; i < deltas.size(); ++i) {
            one.merge(deltas[i]);
            other.real.merge(deltas[deltas.size() - 1 - i].real);
            other.listed.merge(deltas[deltas.size() - 1 - i].listed);
        }
        return one.agree() && one.real == other.real && one.listed == other.listed;
    }
};

} // namespace

TEST_CASE("every short history of a text and a list agrees with the model") {
    const char* depth = std::getenv("JOINERY_DEPTH");
    const every_history all(depth == nullptr ? 4 : std::strtoull(depth, nullptr, 10));
    CHECK(all.checked > 1000);
    CHECK(all.wrong == 0);
}

TEST_CASE("a text and a list agree with the model, value and bytes") {
    // JOINERY_LONG=50 runs 100,000 histories.
    CHECK(found(bug::none, joinery::testing::law_cases() / 5) == 0);
}

TEST_CASE("the comparison with the model finds each of 15 mistakes") {
    for (int each = 1; each <= 15; ++each) {
        const auto first = found(static_cast<bug>(each), 2000);
        CHECK_MESSAGE(first != 0, "mistake ", each);
        MESSAGE("mistake ", each, " in history ", first);
    }
}

TEST_CASE("of two letters under one dot both keep the same one") {
    for (const char other : {'a', 'z'}) {
        both x, y;
        x.insert(1, 0, "m");
        y.insert(1, 0, std::string(1, other));
        both joined = x;
        joined.merge(y);
        CHECK(joined.agree());
        CHECK(joined.real.value() == std::string(1, std::max('m', other)));
    }
}

} // namespace laws_text_model_test
