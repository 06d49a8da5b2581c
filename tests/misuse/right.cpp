// SPDX-License-Identifier: Apache-2.0
// What looks like a mistake and is none compiles.
#include <crdt/g_counter.hpp>
#include <crdt/g_map.hpp>
#include <crdt/g_set.hpp>
#include <crdt/lww_register.hpp>
#include <crdt/struct.hpp>
#include <crdt/text.hpp>

#include <cereal/types/list.hpp>

namespace crdt = joinery::crdt;
using joinery::wire::detail::names_all_members;

struct tag {
    friend auto operator<=>(const tag&, const tag&) = default;
};
struct inner {
    BOOST_HANA_DEFINE_STRUCT(inner, (int, x), (int, y));
    friend auto operator<=>(const inner&, const inner&) = default;
};
struct outer : tag { // an empty base
    BOOST_HANA_DEFINE_STRUCT(outer, (inner, first), (std::array<inner, 3>, more),
                             (std::optional<std::string>, name), (std::list<int>, numbers));
    tag nothing = {}; // an empty member
    friend auto operator<=>(const outer&, const outer&) = default;
};
struct derived : inner { // the macro names the members of the base
    int z = 0;
    friend auto operator<=>(const derived&, const derived&) = default;
};
BOOST_HANA_ADAPT_STRUCT(derived, x, y, z);
struct columns {
    int cells[2][3];
    inner last;
};
BOOST_HANA_ADAPT_STRUCT(columns, cells, last);
class closed {
public:
    BOOST_HANA_DEFINE_STRUCT(closed, (int, x));
    friend auto operator<=>(const closed&, const closed&) = default;

private:
    int cache_ = 0;
};
struct cached { // says that a member stays here
    BOOST_HANA_DEFINE_STRUCT(cached, (int, x));
    int twice = 0;
    static constexpr bool has_local_members = true;
    friend auto operator<=>(const cached& a, const cached& b) { return a.x <=> b.x; }
    friend bool operator==(const cached& a, const cached& b) { return a.x == b.x; }
};
struct pairs {
    std::optional<inner> a;
    std::variant<int, std::string> b;
    int c = 0;
};
BOOST_HANA_ADAPT_STRUCT(pairs, a, b);

static_assert(names_all_members<inner>() && names_all_members<outer>());
static_assert(names_all_members<derived>() && names_all_members<columns>());
static_assert(names_all_members<closed>() && names_all_members<cached>());
static_assert(!names_all_members<pairs>());

// The concept asks for a merge, in each field of a struct too.
static_assert(!crdt::join_semilattice<int> && !crdt::join_semilattice<std::set<int>>);
static_assert(!crdt::crdt_struct<inner> && !crdt::replicated<inner>);

// A loop over the entries of a temporary has them.
using words = crdt::g_map<std::string, crdt::g_counter>;
static_assert(!std::is_reference_v<decltype(std::declval<words>().entries())>);
static_assert(!std::is_reference_v<decltype(std::declval<crdt::g_set<int>>().elements())>);

// A program of 0.8 may have a function of this name. Argument-dependent lookup must find no other.
template <class F>
void for_each_splice(const crdt::text&, const crdt::text&, F) {}
void follow(const crdt::text& text) {
    for_each_splice(text, text, [](const crdt::splice&) {});
}

int main() {
    for (const auto& [word, count] : words{}.entries()) (void)count.value();
    for (auto& [word, count] : words{}.entries()) (void)count.value();
    return static_cast<int>(joinery::wire::encode(crdt::lww_register<outer>{}).size() +
                            joinery::wire::encode(crdt::lww_register<cached>{}).size());
}
