// SPDX-License-Identifier: Apache-2.0
// Carts, each on three of five members. 15_shards.sh runs it; `15_shards help` is for operators.
#include <joinery/crdt.hpp>
#include <joinery/extras/host.hpp>
#include <joinery/extras/shards_tool.hpp>

#include <iostream>

using namespace joinery;

struct cart {
    crdt::or_set<std::string> items;
    crdt::pn_counter cents;
    static constexpr std::string_view schema_name = "cart";
};

struct add { // a command: it travels to one replica and runs there
    BOOST_HANA_DEFINE_STRUCT(add, (std::string, item), (std::uint32_t, cents));
    static constexpr std::string_view schema_name = "add";
    void operator()(gossip::changes<cart>& change) const {
        change(&cart::items, [&](auto& items, auto me) { return items.add(me, item); });
        change(&cart::cents, [&](auto& sum, auto me) { return sum.increment(me, cents); });
    }
};

struct take_out {
    BOOST_HANA_DEFINE_STRUCT(take_out, (std::string, item));
    static constexpr std::string_view schema_name = "take_out";
    void operator()(gossip::changes<cart>& change) const {
        change(&cart::items, [&](auto& items, auto me) { return items.remove(me, item); });
    }
};

struct carts_with { // a query: it folds spaces into an answer
    BOOST_HANA_DEFINE_STRUCT(carts_with, (std::string, item));
    static constexpr std::string_view schema_name = "carts_with";
    using answer = std::uint64_t;
    void operator()(answer& n, auto /*name*/, const cart& c) const { n += c.items.contains(item); }
};

using carts = shards::node<cart, add, take_out, carts_with>;

// With the token of the read, the remove runs on a copy that has all that the read saw.
void remove_sample(carts& node) {
    node.read(node.name(), {}, [&](auto seen) {
        if (!seen.value) return;
        const auto cents = seen.value->cents.value();
        node.write(node.name(), take_out{"sample"}, {.after = seen.token}, [cents](const auto& w) {
            if (w.outcome == shards::outcome::done) std::cout << cents << " cents" << std::endl;
        });
    });
}

int main(int argc, char** argv) { // five times, with --expect 5
    if (argc > 1 && argv[1][0] != '-') return tool<carts>(argc, argv);
    extras::host host(argc, argv);
    shards::options chosen{.replicas = 3, .shards = 512};
    if (host.argument("role", "owner") == "router") chosen.weight = 0; // it holds no data
    chosen.copysets = host.argument("layout", "default") == "copysets";
    carts node(host.identity(), chosen);
    const shards::write_options patient{.deadline = std::chrono::minutes(1)};
    node.write(node.name(), add{"milk", 119}, patient, [&](const auto& w) {
        if (w.outcome != shards::outcome::done) return;
        node.write(node.name(), add{"sample", 0}, {}, [&](const auto&) { remove_sample(node); });
        node.scatter(carts_with{"milk"}, {.after = w.token}, [](const auto& all) {
            std::uint64_t n = 0;
            for (const auto part : all.answers) n += part;
            std::cout << n << " carts; " << all.missing.size() << " shards missing" << std::endl;
        });
    });
    host.run(node);
}
