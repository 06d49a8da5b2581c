// SPDX-License-Identifier: Apache-2.0
// Fourteen functions that change a copy, which nothing stores. Each meets a static_assert.
#include <crdt/g_counter.hpp>
#include <extras/records.hpp>
#include <shards/detail/typed.hpp>
#include <stream/detail/live/folded_job.hpp>
#include <stream/partition.hpp>
#include <stream/source_keyed.hpp>

using namespace joinery;

struct page {
    BOOST_HANA_DEFINE_STRUCT(page, (crdt::g_counter, hits));
    bool operator==(const page&) const = default;
};

void update(extras::records<page>& pages) {
    pages.update("a", [](auto all, auto me) { all.hits.increment(me); });
    pages.update("a", [](auto all, auto&& me) { all.hits.increment(me); });
    pages.update("a", [](page all, crdt::replica_id me) static { all.hits.increment(me); });
    pages.update("a", [](auto all, auto me) { return all.hits.increment(me); }); // no page
    pages.update("a", &page::hits, [](crdt::g_counter hits, auto me) { hits.increment(me); });
    (void)pages.update_each({}, [](const auto&, auto all, auto me) { all.hits.increment(me); });
    (void)pages.update_each({},
                            [](std::string_view, auto all, auto me) { all.hits.increment(me); });
}

struct job {
    using batch = std::string;
    using totals = page;
    static page fold(const batch&, crdt::replica_id, const page&) { return {}; }
};
struct static_job : job {
    static void process(batch all, std::string_view record) { all += record; }
};
struct job_with_result : job {
    bool process(batch all, const std::string_view& record) const {
        return all.append(record).empty();
    }
};
struct job_of_messages : job {
    static void process(batch all, const stream::message& record) { all += record.bytes; }
};
void process(stream::partition<static_job>& one, stream::partition<job_with_result>& other) {
    one.process(0, "a");
    other.process(0, "a");
    const stream::detail::folded_job<job_of_messages>::state live({}, {});
}

struct query {
    using answer = std::string;
    void operator()(answer all, std::string_view name, const page&) const { all += name; }
};
struct generic_query {
    using answer = std::string;
    auto operator()(auto all, const auto& name, const auto&) const { return all += name; }
};
template struct shards::detail::typed_fold<page, query>;
template struct shards::detail::typed_fold<page, generic_query>;

struct total {
    BOOST_HANA_DEFINE_STRUCT(total, (std::uint64_t, n));
    void combine(const total& other) { n += other.n; }
    bool operator==(const total&) const = default;
};
void add(stream::source_keyed<total>& sums, crdt::replica_id source) {
    sums.update(source, [](auto sum) { sum.combine({1}); });
    sums.update(source, [](total sum) { return ++sum.n; });
}
