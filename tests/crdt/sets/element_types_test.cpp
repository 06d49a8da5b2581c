// SPDX-License-Identifier: Apache-2.0
// Each kind of container with each kind of element, key and value: replicas agree, also in bytes.
#include <array>
#include <compare>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <tuple>
#include <utility>
#include <variant>
#include <vector>

#include <cereal/types/variant.hpp>
#include <doctest/doctest.h>

#include <crdt/detail/set/chunk_column.hpp>
#include <crdt/event_log.hpp>
#include <crdt/g_set.hpp>
#include <crdt/lww_map.hpp>
#include <crdt/max_register.hpp>
#include <crdt/mv_register.hpp>
#include <crdt/or_map.hpp>
#include <crdt/or_set.hpp>
#include <crdt/ordered_tree.hpp>
#include <crdt/struct.hpp>
#include <testing/random_history.hpp>

namespace element_types_test {
namespace {
struct adapted {
    int attempts = 3;
    bool verify = true;
    std::string name = "somebody";
    friend auto operator<=>(const adapted&, const adapted&) = default;
};
} // namespace
} // namespace element_types_test

BOOST_HANA_ADAPT_STRUCT(element_types_test::adapted, attempts, verify, name);

namespace element_types_test {

namespace crdt = joinery::crdt;
namespace wire = joinery::wire;
using joinery::testing::rng;

namespace {

enum class colour : std::uint8_t { red, green, blue };
enum class reach : std::int64_t { near = 0, below = -5'000'000'000, above = 5'000'000'000 };

struct settings {
    BOOST_HANA_DEFINE_STRUCT(settings, (int, attempts), (bool, verify));
    settings() : attempts(3), verify(true) {}
    friend auto operator<=>(const settings&, const settings&) = default;
};

// Values 0 to 5, of which types with few values have some twice.
template <class T>
struct made {
    static T of(int n) { return static_cast<T>(n % 3 == 2 ? -n : n * 40); }
};
template <>
struct made<bool> {
    static bool of(int n) { return n % 2 != 0; }
};
template <>
struct made<colour> {
    static colour of(int n) { return static_cast<colour>(n % 3); }
};
template <>
struct made<reach> {
    static reach of(int n) {
        return std::array{reach::near, reach::below, reach::above}.at(static_cast<std::size_t>(n) %
                                                                      3);
    }
};
template <>
struct made<crdt::uint128> {
    static crdt::uint128 of(int n) { return ~crdt::uint128{0} >> (n * 25); }
};
template <>
struct made<crdt::int128> {
    static crdt::int128 of(int n) { return (crdt::int128{n % 2 == 0 ? n : -n} << 100) + n; }
};
template <>
struct made<std::string> {
    static std::string of(int n) { return std::string(static_cast<std::size_t>(n) * 7, 'x'); }
};
template <class T>
struct made<std::optional<T>> {
    static std::optional<T> of(int n) {
        return n % 3 == 0 ? std::nullopt : std::optional(made<T>::of(n));
    }
};
template <class T>
struct made<std::vector<T>> {
    static std::vector<T> of(int n) {
        std::vector<T> all;
        for (int i = 0; i < n; ++i) all.push_back(made<T>::of(n - i));
        return all;
    }
};
template <class T, std::size_t N>
struct made<std::array<T, N>> {
    static std::array<T, N> of(int n) {
        std::array<T, N> all{};
        for (auto& each : all) each = made<T>::of(n++ % 6);
        return all;
    }
};
template <class A, class B>
struct made<std::pair<A, B>> {
    static std::pair<A, B> of(int n) { return {made<A>::of(n / 2), made<B>::of(n)}; }
};
template <class A, class B>
struct made<std::variant<A, B>> {
    static std::variant<A, B> of(int n) {
        if (n % 2 == 0) return made<A>::of(n);
        return made<B>::of(n);
    }
};
template <>
struct made<settings> {
    static settings of(int n) {
        settings s;
        s.attempts = n % 4;
        s.verify = n % 2 == 0;
        return s;
    }
};
template <>
struct made<adapted> {
    static adapted of(int n) { return {n % 4, n % 2 == 0, n < 3 ? "" : "somebody"}; }
};

// Three replicas that change, tell and lose; then all of them hear of everything.
template <class S>
bool agree(std::uint64_t seed, S (*step)(S&, crdt::replica_id, int, bool)) {
    rng random(seed);
    std::array<S, 3> replicas;
    bool right = true;
    for (int i = 0; i < 60; ++i) {
        const auto at = static_cast<std::size_t>(random.below(3));
        const auto to = static_cast<std::size_t>(random.below(3));
        S& self = replicas.at(at);
        S before = self;
        const S delta = step(self, crdt::replica_id{at + 1}, static_cast<int>(random.below(6)),
                             random.chance(1, 3));
        before.merge(delta);
        right = right && before == self;
        if (random.chance(1, 2)) replicas.at(to).merge(random.chance(1, 4) ? self : delta);
    }
    S one = replicas[0], other = wire::decode<S>(wire::encode(replicas[2]));
    for (const S& each : replicas) one.merge(each);
    for (const std::size_t i : {1U, 0U, 2U}) other.merge(replicas.at(i));
    const auto bytes = wire::encode(one);
    return right && one == other && bytes == wire::encode(other) && wire::decode<S>(bytes) == one &&
           !one.merge(other);
}

template <class S>
void check(const std::string& type, S (*step)(S&, crdt::replica_id, int, bool)) {
    for (std::uint64_t seed = 1; seed <= 20; ++seed)
        CHECK_MESSAGE(agree(seed, step), type, ", seed ", seed);
}

template <class T>
T value(int n) {
    return made<T>::of(n);
}

// A node, and the parent of one.
template <class T>
void check_nodes() {
    using tree = crdt::ordered_tree<T>;
    check<tree>("ordered_tree", [](tree& s, crdt::replica_id self, int n, bool less) {
        if (less) return s.erase(self, value<T>(n));
        const auto nodes = s.value();
        if (nodes.empty() || s.contains(value<T>(n))) return s.insert(self, value<T>(n), s.gap({}));
        const typename tree::parent_type parent(std::in_place, nodes.back().first);
        tree delta = s.insert(self, value<T>(n), s.gap(parent));
        CHECK((s.parent(value<T>(n)) == parent && s.children(parent).back() == value<T>(n)));
        return delta;
    });
}

// An element by dot, and a key with a value.
template <class T>
void check_some() {
    using set = crdt::or_set<T>;
    check<set>("or_set", [](set& s, crdt::replica_id self, int n, bool less) {
        return less ? s.remove(self, value<T>(n)) : s.add(self, value<T>(n));
    });
    using last = crdt::lww_map<T, T>;
    check<last>("lww_map", [](last& s, crdt::replica_id self, int n, bool less) {
        const auto stamp = static_cast<crdt::stamp_t>(n % 3);
        return less ? s.erase(self, stamp, value<T>(n))
                    : s.put(self, stamp, value<T>(n), value<T>(5 - n));
    });
}

// All other ways in which a state holds a value.
template <class T>
void check_all() {
    check_some<T>();
    using grows = crdt::g_set<T>;
    check<grows>("g_set", [](grows& s, crdt::replica_id self, int n, bool) {
        return s.add(self, value<T>(n));
    });
    using log = crdt::event_log<T>;
    check<log>("event_log", [](log& s, crdt::replica_id self, int n, bool less) {
        return less ? s.remove(self, 3, value<T>(n)) : s.append(self, 2, value<T>(n));
    });
    using values = crdt::or_map<T, crdt::mv_register<T>>;
    check<values>("or_map", [](values& s, crdt::replica_id self, int n, bool less) {
        if (less) return s.erase(self, value<T>(n));
        return s.update(self, value<T>(n), [&](auto& v, crdt::replica_id id) {
            return v.assign(id, value<T>(5 - n));
        });
    });
    using most = crdt::max_register<T>;
    check<most>("max_register", [](most& s, crdt::replica_id self, int n, bool) {
        return s.assign(self, value<T>(n));
    });
}

} // namespace

TEST_CASE("containers hold bool") { check_all<bool>(); }

TEST_CASE("containers hold integers of one byte and of sixteen") {
    check_all<char>();
    check_some<std::int8_t>();
    check_some<std::uint16_t>();
    check_all<crdt::int128>();
    check_some<crdt::uint128>();
}

TEST_CASE("containers hold enumerations") {
    check_some<colour>();
    check_some<reach>();
}

TEST_CASE("containers hold pairs, arrays, lists, optionals and variants") {
    check_some<std::pair<colour, std::string>>();
    check_some<std::array<std::uint32_t, 2>>();
    check_some<std::array<bool, 3>>();
    check_some<std::vector<char>>();
    check_some<std::optional<bool>>();
    check_some<std::variant<std::uint16_t, std::string>>();
}

TEST_CASE("containers hold structs whose members begin with other values than zero") {
    check_all<settings>();
    check_some<adapted>();
}

TEST_CASE("the nodes of an ordered tree are any elements") {
    check_nodes<bool>();
    check_nodes<crdt::int128>();
    check_nodes<reach>();
    check_nodes<std::optional<bool>>();
    check_nodes<std::variant<std::uint16_t, std::string>>();
    check_nodes<adapted>();
}

TEST_CASE("a column of strings keeps their order through holes, copies and compaction") {
    rng random(1);
    crdt::detail::slot_column<std::string> column;
    std::vector<std::string> model;
    for (int step = 0; step < 4000; ++step) {
        const auto at = static_cast<std::size_t>(random.below(model.size() + 1));
        const auto place = model.begin() + static_cast<std::ptrdiff_t>(at);
        const std::string value = "too long to be inline " + std::to_string(step);
        if (at == model.size() || random.chance(step % 500 < 200 ? 6 : 1, 10)) {
            column.insert(at, value);
            model.insert(place, value);
        } else if (random.chance(1, 5)) {
            column.set(at, *place = value);
        } else {
            column.erase(at);
            model.erase(place);
        }
        if (random.chance(1, 100)) column.shrink_to_fit();
        if (random.chance(1, 100)) column = decltype(column)(column);
        REQUIRE(column.size() == model.size());
        bool equal = column.empty() == model.empty();
        for (std::size_t i = 0; i < model.size(); ++i) equal = equal && column[i] == model[i];
        REQUIRE(equal);
    }
}

} // namespace element_types_test
