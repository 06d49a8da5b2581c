// SPDX-License-Identifier: Apache-2.0
// Four mistakes in one file, since each compilation of it takes seconds.
#include <stream/aggregate.hpp>

namespace stream = joinery::stream;

struct sales {
    BOOST_HANA_DEFINE_STRUCT(sales, (stream::count, hits), (stream::sum, cents));
};

void add(stream::collector<std::string, sales>& out) {
    out.add("tea", {1, 2.5});
    out.add("tea", {1});
    out.add(7, {1, 2});
    out.emit_row({});
}
