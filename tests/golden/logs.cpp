// SPDX-License-Identifier: Apache-2.0
#include <algorithm>

#include <crdt/event_log.hpp>
#include <crdt/hyperloglog.hpp>
#include <crdt/quantiles.hpp>
#include <crdt/top.hpp>

#include "crdt_types.hpp"
#include "family.hpp"

namespace golden {

// The registers that are not 0, with their ranks.
template <class T, unsigned Precision>
struct show_type<crdt::hyperloglog<T, Precision>> {
    static std::string of(const crdt::hyperloglog<T, Precision>& h) {
        std::vector<std::string> parts;
        for (std::size_t i = 0; i < h.registers; ++i)
            if (h.rank(i) != 0) parts.push_back(listed({show(i), show(h.rank(i))}));
        return listed(parts);
    }
};

template <>
struct show_type<crdt::quantile_sketch> {
    static std::string of(const crdt::quantile_sketch& s) { return show(s.entries()); }
};

// Counters beyond the first K show on the wire alone.
template <std::size_t K>
struct show_type<crdt::top_sketch<K>> {
    static std::string of(const crdt::top_sketch<K>& s) {
        const auto encoded = wire::encode_nested(s);
        wire::reader r(encoded);
        r.varint();
        std::vector<std::string> counts;
        auto n = r.varint();
        const bool is_chosen = n > 10 * K;
        if (is_chosen) n = r.varint();
        for (; n > 0; --n) {
            std::string text;
            wire::get(r, text);
            r.varint();
            counts.push_back(listed({show(text), show(s.count(text))}));
        }
        if (is_chosen)
            return object({{"error", show(s.max_error())},
                           {"counts", listed(counts)},
                           {"counters", show(std::uint64_t{s.counters()})}});
        return object({{"error", show(s.max_error())}, {"counts", listed(counts)}});
    }
};

template <class Sketch>
struct show_type<crdt::detail::sketch_slot<Sketch>> {
    static std::string of(const crdt::detail::sketch_slot<Sketch>& slot) {
        return object({{"version", show(slot.version())}, {"sketch", show(slot.sketch())}});
    }
};

template <class T>
    requires requires(const T& x) { x.total().since(x.total()); }
struct show_type<T> {
    static std::string of(const T& x) {
        crdt::g_map<crdt::replica_id, crdt::detail::sketch_slot<decltype(x.total())>> all;
        const auto encoded = wire::encode_nested(x);
        wire::reader r(encoded);
        all.read(r);
        return show(all);
    }
};

// The events by dot. How many removals an origin made shows on the wire alone.
template <class T, class R>
struct show_type<crdt::event_log<T, R>> {
    static std::string of(const crdt::event_log<T, R>& log) {
        std::vector<std::pair<crdt::dot, std::string>> events;
        log.for_each([&](const auto& e) {
            events.emplace_back(e.id, listed({show(e.id.replica), show(e.id.counter), show(e.stamp),
                                              show(e.removal), show(e.payload)}));
        });
        std::sort(events.begin(), events.end());
        std::vector<std::string> rows;
        for (auto& [id, row] : events) rows.push_back(std::move(row));
        const auto encoded = wire::encode_nested(log);
        wire::reader r(encoded);
        crdt::detail::event_store<T> store;
        store.read(r);
        crdt::version_vector removals;
        removals.read(r);
        return object({{"context", show(log.context())},
                       {"events", listed(rows)},
                       {"removals", show(removals)},
                       {"registers", show(log.registers())}});
    }
};

namespace {

using log = crdt::event_log<std::string>;
using number_log = crdt::event_log<std::uint32_t, std::uint64_t>;

std::vector<log> logs() {
    log one, removed, truncated, named_registers;
    one.append(ada, 1000, "first");
    removed = one;
    removed.append(bob, 1000, "second");
    removed.remove(ada, 999, "first");
    for (std::uint64_t n = 0; n < 70; ++n)
        truncated.append(eve, (std::uint64_t{1} << 63U) + n * n, std::string(n % 3, 'e'));
    const log forgotten = truncated.truncate(ada, {{eve, 66}});
    named_registers.assign(ada, 5, "title", "log");
    return {{}, one, removed, truncated, named_registers, forgotten};
}

std::vector<number_log> number_logs() {
    number_log seven, eight;
    for (std::uint32_t n = 0; n < 7; ++n) seven.append(named, n, n);
    eight = seven;
    eight.remove(named, ~std::uint64_t{0}, 7);
    eight.assign(bob, 1, "count", 8);
    return {seven, eight};
}

template <class T, unsigned Precision>
crdt::hyperloglog<T, Precision> counted(std::uint32_t distinct) {
    crdt::hyperloglog<T, Precision> made;
    for (std::uint32_t n = 0; n < distinct; ++n) {
        if constexpr (std::same_as<T, std::string>)
            made.add(ada, std::to_string(n));
        else
            made.add(ada, n);
    }
    return made;
}

std::vector<crdt::quantiles> measured() {
    crdt::quantiles one, several, extremes;
    one.add(ada, 12);
    for (const double x : {-1.5, 0.0, 0.1, 128.0, 129.0, 130.0, 1e6}) several.add(ada, x);
    several.add(bob, 130);
    for (const double x : {-1.7976931348623157e308, 5e-324, 1e-310, 1.7976931348623157e308})
        extremes.add(eve, x);
    return {{}, one, several, extremes};
}

using small_top = crdt::sized_top<1, 0>;

std::vector<small_top> frequent() {
    small_top few, lowered;
    for (const char* text : {"b", "", "\xc3\xa9", "b"}) few.add(ada, text);
    few.add(bob, "a");
    for (int n = 0; n < 24; ++n) lowered.add(eve, n % 2 == 0 ? "often" : std::to_string(n));
    return {{}, few, lowered};
}

} // namespace

family logs_family() {
    family all("logs");
    all.memory_multiple = 40;
    all.add_lattice<log>("event_log<string,string>", logs());
    all.add_lattice<number_log>("event_log<u32,u64>", number_logs());
    all.add_lattice<crdt::hyperloglog<std::string, 14>>(
        "hyperloglog<string,14>", {{}, counted<std::string, 14>(1), counted<std::string, 14>(20)});
    // blocks below and above 24 registers
    all.add_lattice<crdt::hyperloglog<std::uint32_t, 7>>(
        "hyperloglog<u32,7>", {counted<std::uint32_t, 7>(30), counted<std::uint32_t, 7>(400)});
    all.add_lattice<crdt::quantiles>("quantiles", measured());
    all.add<crdt::quantile_sketch>("quantile_sketch", {measured()[2].total()});
    all.add_lattice<small_top>("top<1>", frequent());
    auto chosen = frequent()[1].total();
    chosen.set_counters(4096);
    all.add<crdt::top_sketch<1>>("top_sketch<1>", {frequent()[1].total(), chosen});
    return all;
}

} // namespace golden
