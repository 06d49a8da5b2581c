// SPDX-License-Identifier: Apache-2.0
// Six mistakes in one file, since each compilation of it takes seconds.
#include <stream/aggregate.hpp>

namespace stream = joinery::stream;

struct sales {
    BOOST_HANA_DEFINE_STRUCT(sales, (stream::count, hits), (stream::sum, cents));
};

void add(stream::collector<std::string, sales>& out, const stream::message& r) {
    out.add("tea", {1, 2.5});
    out.add("tea", {1});
    out.add(7, {1, 2});
    out.emit_row({});
    out.add("tea", {1, r.number("euros") * 100});
    out.add("tea", r.text("at"), {1, 2});
}
