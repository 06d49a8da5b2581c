// SPDX-License-Identifier: Apache-2.0
// In a map, a mutator sees all live dots of its value, but hardly any of the context.
#include <concepts>
#include <cstddef>
#include <string>
#include <vector>

#include <doctest/doctest.h>

#include <crdt/causal_counter.hpp>
#include <crdt/dw_flag.hpp>
#include <crdt/ew_flag.hpp>
#include <crdt/list.hpp>
#include <crdt/mv_register.hpp>
#include <crdt/or_map.hpp>
#include <crdt/or_set.hpp>
#include <crdt/ordered_tree.hpp>
#include <crdt/rw_set.hpp>
#include <crdt/text.hpp>
#include <crdt/voted_register.hpp>

namespace mutators_in_maps_test {

namespace crdt = joinery::crdt;
using id = crdt::replica_id;

namespace {

const id author{1}, newcomer{2};

/// Each mutator gives the same delta and the same value in a map as outside of it. The value has
/// `fill(value, self, i)` for a few i or for many, and the mutator is that of its author or of a
/// replica that has not yet written.
template <class C>
void check_in_map(auto fill, std::vector<C (*)(C&, id)> mutators) {
    using map = crdt::or_map<std::string, C>;
    for (const std::size_t size : {2U, 100U}) {
        C filled;
        for (std::size_t i = 0; i < size; ++i) fill(filled, author, std::to_string(i));
        for (const id self : {author, newcomer}) {
            for (std::size_t i = 0; i < mutators.size(); ++i) {
                INFO("mutator ", i, " of ", self == author ? "the author" : "a newcomer");
                C alone = filled;
                const C delta = mutators[i](alone, self);
                map inside = map::lift("key", filled);
                CHECK(inside.update(self, "key", mutators[i]) == map::lift("key", delta));
                CHECK(inside == map::lift("key", alone));
            }
        }
    }
}

template <class C, class ReadOnly>
concept is_found_as = requires(const crdt::or_map<std::string, C>& map) {
    { map.find("key") } -> std::convertible_to<const ReadOnly*>;
};

// The read-only types that docs/core/maps.md lists.
static_assert(is_found_as<crdt::or_set<std::string>, crdt::or_set_elements<std::string>>);
static_assert(is_found_as<crdt::rw_set<std::string>, crdt::rw_set_marks<std::string>>);
static_assert(is_found_as<crdt::mv_register<std::string>, crdt::mv_register_values<std::string>>);
static_assert(
    is_found_as<crdt::voted_register<std::string>, crdt::voted_register_votes<std::string>>);
static_assert(is_found_as<crdt::ew_flag, crdt::ew_flag_dots>);
static_assert(is_found_as<crdt::dw_flag, crdt::dw_flag_marks>);
static_assert(is_found_as<crdt::causal_counter, crdt::causal_counter_amounts>);
static_assert(is_found_as<crdt::text, crdt::text_content>);
static_assert(is_found_as<crdt::list<std::string>, crdt::list_content<std::string>>);
static_assert(is_found_as<crdt::ordered_tree<std::string>, crdt::ordered_tree_nodes<std::string>>);
static_assert(is_found_as<crdt::or_map<std::string, crdt::text>,
                          crdt::or_map_values<std::string, crdt::text>>);

} // namespace

TEST_CASE("a text is edited in a map as it is alone") {
    using text = crdt::text;
    static const auto fill = [](text& t, id self, const std::string& word) {
        return t.insert(self, t.size(), word + " ");
    };
    const auto erase_first_word = [](text& t, id self) {
        text empty;
        return t.erase(self, fill(empty, author, "0"));
    };
    check_in_map<text>(fill, {erase_first_word, [](text& t, id self) { return t.erase(self, {}); },
                              [](text& t, id self) { return t.insert(self, 1, "new"); },
                              [](text& t, id self) { return t.erase(self, 1, 2); },
                              [](text& t, id self) { return t.assign(self, "0 new"); },
                              [](text& t, id self) { return t.clear(self); }});
}

TEST_CASE("a list is edited in a map as it is alone") {
    using list = crdt::list<std::string>;
    const auto erase_first = [](list& l, id self) {
        return l.erase(self, list().push_back(author, "0"));
    };
    check_in_map<list>([](list& l, id self, const std::string& word) { l.push_back(self, word); },
                       {erase_first, [](list& l, id self) { return l.insert(self, 1, "new"); },
                        [](list& l, id self) { return l.erase(self, 1); },
                        [](list& l, id self) { return l.clear(self); }});
}

TEST_CASE("a tree is edited in a map as it is alone") {
    using tree = crdt::ordered_tree<std::string>;
    check_in_map<tree>(
        [](tree& t, id self, const std::string& node) { t.insert(self, node, t.gap({})); },
        {[](tree& t, id self) { return t.insert(self, "new", t.gap("0")); },
         [](tree& t, id self) { return t.move(self, "1", t.gap("0")); },
         [](tree& t, id self) { return t.erase(self, "1"); }});
}

TEST_CASE("sets and maps change in a map as they do alone") {
    const auto add = [](auto& set, id self, const std::string& word) { set.add(self, word); };
    using set = crdt::or_set<std::string>;
    check_in_map<set>(add, {[](set& s, id self) { return s.add(self, "0"); },
                            [](set& s, id self) { return s.remove(self, "0"); },
                            [](set& s, id self) { return s.clear(self); }});
    using rw_set = crdt::rw_set<std::string>;
    check_in_map<rw_set>(add, {[](rw_set& s, id self) { return s.add(self, "0"); },
                               [](rw_set& s, id self) { return s.remove(self, "0"); }});

    using map = crdt::or_map<std::string, crdt::text>;
    static const auto write = [](map& m, id self, const std::string& key) {
        return m.update(self, key, [](auto& t, id writer) { return t.insert(writer, 0, "a"); });
    };
    const auto erase_nothing = [](map& m, id self) {
        return m.update(self, "0", [](auto& t, id writer) { return t.erase(writer, {}); });
    };
    check_in_map<map>(write, {erase_nothing, [](map& m, id self) { return write(m, self, "0"); },
                              [](map& m, id self) { return m.erase(self, "0"); },
                              [](map& m, id self) { return m.clear(self); }});
}

TEST_CASE("counters, registers and flags change in a map as they do alone") {
    using counter = crdt::causal_counter;
    check_in_map<counter>([](counter& c, id self, const std::string&) { c.increment(self); },
                          {[](counter& c, id self) { return c.decrement(self); },
                           [](counter& c, id self) { return c.compact(self); },
                           [](counter& c, id self) { return c.reset(self); }});
    using values = crdt::mv_register<std::string>;
    check_in_map<values>([](values& r, id self, const std::string& word) { r.assign(self, word); },
                         {[](values& r, id self) { return r.assign(self, "new"); },
                          [](values& r, id self) { return r.clear(self); }});
    using votes = crdt::voted_register<std::string>;
    check_in_map<votes>(
        [](votes& r, id self, const std::string& word) { r.assign(self, 1, 1, word); },
        {[](votes& r, id self) { return r.assign(self, 2, 2, "new"); }});

    const auto check_flag = []<class Flag>(const Flag&) {
        check_in_map<Flag>([](Flag& f, id self, const std::string&) { f.enable(self); },
                           {[](Flag& f, id self) { return f.enable(self); },
                            [](Flag& f, id self) { return f.disable(self); }});
    };
    check_flag(crdt::ew_flag{});
    check_flag(crdt::dw_flag{});
}

} // namespace mutators_in_maps_test
