// SPDX-License-Identifier: Apache-2.0
#include <crdt/g_counter.hpp>
#include <extras/records.hpp>
#include <shards/detail/typed.hpp>
#include <stream/partition.hpp>

using namespace joinery;

struct page {
    BOOST_HANA_DEFINE_STRUCT(page, (crdt::g_counter, hits));
    bool operator==(const page&) const = default;
};

void update(extras::records<page>& pages) {
    pages.update("a", [](auto all, auto me) { all.hits.increment(me); });
    pages.update("a", &page::hits, [](crdt::g_counter hits, auto me) { hits.increment(me); });
    (void)pages.update_each({}, [](const auto&, auto all, auto me) { all.hits.increment(me); });
    // These are right.
    pages.update("a", [](auto&& all, auto me) { all.hits.increment(me); });
    pages.update("a", &page::hits, [](auto hits, auto me) { return hits.increment(me); });
}

struct job {
    using batch = std::string;
    using totals = page;
    static void process(batch all, std::string_view record) { all += record; }
    static page fold(const batch&, crdt::replica_id, const page&) { return {}; }
};
void process(stream::partition<job>& input) { input.process(0, "a"); }

struct query {
    using answer = std::string;
    void operator()(answer all, std::string_view name, const page&) const { all += name; }
};
template struct shards::detail::typed_fold<page, query>;
