// SPDX-License-Identifier: Apache-2.0
// An old and a new program do the same to a state, whichever of its members the old one knows: what
// one merges, cuts or compares, and the other then reads, is what the other would have made itself.
#include <doctest/doctest.h>

#include <boost/hana/adapt_struct.hpp>
#include <boost/hana/define_struct.hpp>

#include <array>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <random>
#include <string>
#include <vector>

#include <crdt.hpp>
#include <crdt/ordered_tree.hpp>

namespace mixed_programs_test {

namespace crdt = joinery::crdt;
namespace wire = joinery::wire;

struct v1 {
    struct buyer {
        BOOST_HANA_DEFINE_STRUCT(buyer, (std::string, name));
        auto operator<=>(const buyer&) const = default;
    };
    struct order {
        BOOST_HANA_DEFINE_STRUCT(order, (std::string, number), (buyer, by));
        auto operator<=>(const order&) const = default;
    };
    struct key {
        std::string name;
        wire::unknown_members others = {};
        auto operator<=>(const key&) const = default;
    };
};
struct v2 {
    struct buyer {
        BOOST_HANA_DEFINE_STRUCT(buyer, (std::string, mail), (std::string, name));
        auto operator<=>(const buyer&) const = default;
    };
    struct order {
        BOOST_HANA_DEFINE_STRUCT(order, (std::string, note), (std::string, number), (buyer, by));
        auto operator<=>(const order&) const = default;
    };
    struct key {
        std::string colour;
        std::string name;
        wire::unknown_members others = {};
        auto operator<=>(const key&) const = default;
    };
};

} // namespace mixed_programs_test

BOOST_HANA_ADAPT_STRUCT(mixed_programs_test::v1::key, name, others);
BOOST_HANA_ADAPT_STRUCT(mixed_programs_test::v2::key, colour, name, others);

namespace mixed_programs_test {

using random = std::mt19937;

std::string letter(random& r) {
    const auto n = r() % 4;
    return n == 0 ? std::string() : std::string(1, static_cast<char>('a' + n));
}
template <class T>
T some(random& r) {
    if constexpr (std::same_as<T, std::string>)
        return letter(r);
    else if constexpr (std::same_as<T, v1::order>)
        return {letter(r), {letter(r)}};
    else if constexpr (std::same_as<T, v2::order>)
        return {letter(r), letter(r), {letter(r), letter(r)}};
    else if constexpr (std::same_as<T, v1::key>)
        return {letter(r)};
    else
        return {letter(r), letter(r)};
}

/// The state that another program makes of these bytes.
template <class To, class From>
To as(const From& state) {
    To read{};
    const auto bytes = wire::encode_nested(state);
    REQUIRE(wire::decode_nested(bytes, read, {}, wire::unknown_fields::skip_in_states));
    REQUIRE(wire::encode_nested(read) == bytes);
    return read;
}

// What a program does to each type.
template <class P>
struct a_register {
    using state = crdt::lww_register<typename P::order>;
    static state act(state& s, crdt::replica_id self, random& r) {
        return s.assign(self, r() % 3, some<typename P::order>(r));
    }
};
template <class P>
struct a_map {
    using state = crdt::lww_map<std::string, typename P::order>;
    static state act(state& s, crdt::replica_id self, random& r) {
        if (r() % 4 == 0) return s.erase(self, r() % 5, letter(r));
        return s.put(self, r() % 5, letter(r), some<typename P::order>(r));
    }
};
template <class P>
struct some_values {
    using state = crdt::mv_register<typename P::order>;
    static state act(state& s, crdt::replica_id self, random& r) {
        if (r() % 8 == 0) return s.clear(self);
        return s.assign(self, some<typename P::order>(r));
    }
};
template <class P>
struct some_votes {
    using state = crdt::voted_register<typename P::order>;
    static state act(state& s, crdt::replica_id self, random& r) {
        return s.assign(self, r() % 2, r() % 2, some<typename P::order>(r));
    }
};
template <class P>
struct a_log {
    using state = crdt::event_log<typename P::order, typename P::order>;
    static state act(state& s, crdt::replica_id self, random& r) {
        if (r() % 8 == 0) return s.truncate(self, s.complete());
        if (r() % 4 == 0) return s.assign(self, r() % 3, letter(r), some<typename P::order>(r));
        if (r() % 4 == 0) return s.remove(self, r() % 3, some<typename P::order>(r));
        return s.append(self, r() % 3, some<typename P::order>(r));
    }
};
template <class P>
struct values_by_name {
    using value = crdt::mv_register<typename P::order>;
    using state = crdt::or_map<std::string, value>;
    static state act(state& s, crdt::replica_id self, random& r) {
        if (r() % 4 == 0) return s.erase(self, letter(r));
        return s.update(self, letter(r), [&](value& v, crdt::replica_id id) {
            return v.assign(id, some<typename P::order>(r));
        });
    }
};
template <class P>
struct votes_by_key {
    using value = crdt::voted_register<typename P::order>;
    using state = crdt::or_map<typename P::key, value>;
    static state act(state& s, crdt::replica_id self, random& r) {
        if (r() % 4 == 0) return s.erase(self, some<typename P::key>(r));
        return s.update(self, some<typename P::key>(r), [&](value& v, crdt::replica_id id) {
            return v.assign(id, r() % 2, r() % 2, some<typename P::order>(r));
        });
    }
};
template <class P>
struct keys {
    using state = crdt::or_set<typename P::key>;
    static state act(state& s, crdt::replica_id self, random& r) {
        if (r() % 4 == 0) return s.remove(self, some<typename P::key>(r));
        return s.add(self, some<typename P::key>(r));
    }
};
template <class P>
struct keys_for_ever {
    using state = crdt::g_set<typename P::key>;
    static state act(state& s, crdt::replica_id self, random& r) {
        return s.add(self, some<typename P::key>(r));
    }
};
template <class P>
struct a_map_by_key {
    using state = crdt::lww_map<typename P::key, typename P::order>;
    static state act(state& s, crdt::replica_id self, random& r) {
        if (r() % 4 == 0) return s.erase(self, r() % 5, some<typename P::key>(r));
        return s.put(self, r() % 5, some<typename P::key>(r), some<typename P::order>(r));
    }
};
template <class P>
struct nodes {
    using state = crdt::ordered_tree<typename P::key>;
    static state act(state& s, crdt::replica_id self, random& r) {
        const auto node = some<typename P::key>(r);
        if (r() % 4 == 0) return s.erase(self, node);
        const auto top = s.children();
        if (top.empty() || s.contains(node)) return s.insert(self, node, s.gap({}, 0));
        return s.insert(self, node, s.gap(top.back()));
    }
};

/// `Shared` gives two replicas one id, as a copied disk does: dots and stamps then meet two values.
template <template <class> class Type>
void same_in_both(bool shared, unsigned seed) {
    using now = typename Type<v2>::state;
    using old = typename Type<v1>::state;
    random r(seed);
    CAPTURE(seed);
    std::array<now, 3> replicas;
    for (int step = 0; step < 60; ++step) {
        const std::size_t i = r() % 3, j = r() % 3;
        const auto self = crdt::replica_id{shared && i == 2 ? 2 : i + 1};
        now& mine = replicas[i];
        if (r() % 2 == 0) { // the new program acts
            const now before = mine;
            const now delta = Type<v2>::act(mine, self, r);
            REQUIRE(crdt::join(before, delta) == mine);
        } else {
            old seen = as<old>(mine);
            const old before = seen;
            const old delta = Type<v1>::act(seen, self, r);
            REQUIRE(crdt::join(before, delta) == seen);
            REQUIRE(crdt::join(mine, as<now>(delta)) == as<now>(seen));
            mine = as<now>(seen);
        }
        const now& theirs = replicas[j];
        const old a = as<old>(mine), b = as<old>(theirs);
        const now both = crdt::join(mine, theirs);
        REQUIRE(as<now>(crdt::join(a, b)) == both);
        REQUIRE(as<now>(crdt::join(b, a)) == both);
        REQUIRE(crdt::join(as<old>(both), a) == as<old>(both));
        REQUIRE(crdt::leq(a, b) == crdt::leq(mine, theirs));
        REQUIRE(crdt::leq(a, as<old>(both)));
        REQUIRE(as<now>(crdt::difference(a, b)) == crdt::difference(mine, theirs));
        std::vector<crdt::entry_id> ids, some_ids;
        std::vector<wire::digest> versions, old_versions;
        crdt::for_each_entry(mine, [&](crdt::entry_id id, const wire::digest& v) {
            ids.push_back(id);
            versions.push_back(v);
            if (r() % 2 == 0) some_ids.push_back(id);
        });
        std::size_t found = 0;
        crdt::for_each_entry(a, [&](crdt::entry_id id, const wire::digest& v) {
            for (std::size_t n = 0; n < ids.size(); ++n)
                found += ids[n] == id && versions[n] == v ? 1U : 0U;
        });
        REQUIRE(found == ids.size());
        const crdt::id_set cut(some_ids);
        REQUIRE(as<now>(crdt::fragment(a, cut)) == crdt::fragment(mine, cut));
        old joined;
        crdt::split(a, 60, [&](const old& part) { crdt::merge(joined, part); });
        REQUIRE(joined == a);
        if (r() % 3 == 0) replicas[i] = both;
    }
}

template <template <class> class Type>
void same_in_both() {
    for (unsigned seed = 1; seed <= 4; ++seed) {
        same_in_both<Type>(false, seed);
        same_in_both<Type>(true, seed);
    }
}

TEST_CASE("registers are the same to programs that know more and less of their values (rule V3)") {
    same_in_both<a_register>();
    same_in_both<some_values>();
    same_in_both<some_votes>();
}
TEST_CASE("maps are the same to programs that know more and less of their values (rule V3)") {
    same_in_both<a_map>();
    same_in_both<values_by_name>();
}
TEST_CASE("logs are the same to programs that know more and less of their events (rule V3)") {
    same_in_both<a_log>();
}
TEST_CASE("keys with room for unknown members are the same to all programs (rule V4)") {
    same_in_both<keys>();
    same_in_both<keys_for_ever>();
    same_in_both<a_map_by_key>();
    same_in_both<votes_by_key>();
    same_in_both<nodes>();
}
TEST_CASE("a node's parent is accepted whole or not at all (rule V4)") {
    const v2::buyer plain{"", "ann"}, with_mail{"bob@example.org", "bob"};
    crdt::ordered_tree<v2::buyer> now;
    const auto is_read = [](const auto& delta) {
        crdt::ordered_tree<v1::buyer> old;
        const auto bytes = wire::encode_nested(delta);
        return wire::decode_nested(bytes, old, {}, wire::unknown_fields::skip_in_states);
    };
    CHECK(is_read(now.insert({1}, plain, now.gap({}))));
    CHECK_FALSE(is_read(now.insert({1}, with_mail, now.gap({}))));
    CHECK_FALSE(is_read(now.move({1}, plain, now.gap(with_mail))));
}

} // namespace mixed_programs_test
