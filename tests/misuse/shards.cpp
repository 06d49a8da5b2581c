// SPDX-License-Identifier: Apache-2.0
// Mistakes with a shards::node. The first error of each is a static_assert that says what to do.
#include <crdt/g_counter.hpp>
#include <shards.hpp>

using namespace joinery;
using changes = gossip::changes<crdt::g_counter>;

struct nameless {
    void operator()(changes&) const {}
};
struct not_const {
    static constexpr std::string_view schema_name = "not_const";
    void operator()(changes&) {}
};
struct unlisted {
    static constexpr std::string_view schema_name = "unlisted";
    void operator()(changes&) const {}
};
struct namesake : unlisted {};
struct plain_fields {
    static constexpr std::string_view schema_name = "plain_fields";
    int amount = 0;
    void operator()(changes&) const {}
};

static_assert(sizeof(shards::node<crdt::g_counter, nameless>) != 0);
static_assert(sizeof(shards::node<crdt::g_counter, not_const>) != 0);
static_assert(sizeof(shards::node<crdt::g_counter, unlisted, namesake>) != 0);

void call(shards::node<crdt::g_counter, plain_fields>& node) {
    node.write("a", unlisted{}, {}, [](auto) {});
    node.write("a", plain_fields{}, {}, [](auto) {});
}
