// SPDX-License-Identifier: Apache-2.0
// A query of examples/nexmark from files to files, with a checkpoint each second.
#include "../../examples/nexmark/queries.hpp"
#include "sales.hpp"

#include <joinery/extras/file_sink.hpp>
#include <joinery/extras/host.hpp>
#include <joinery/extras/zlib/logs.hpp>

#include <chrono>
#include <exception>
#include <iostream>
#include <stdexcept>
#include <string>

namespace {

namespace extras = joinery::extras;
namespace stream = joinery::stream;
using namespace std::chrono_literals;

constexpr auto about = R"(Runs a query of Nexmark, into CSV files below OUTPUT.

  --query NAME    q5, q7, q8 or q17
  --input DIR     as nexmark_events writes it
  --output DIR)";

template <class Query>
bool run(extras::host& host) {
    extras::logs source(sales::files_in(host.argument("input")),
                        {.complete = true, .in_order = true});
    extras::file_sink sink(host.argument("output"));
    stream::worker worker(host.identity(), {.copies = 1, .emit_every = 1s, .checkpoint_every = 1s},
                          Query::job());
    return host.run(worker, source, sink,
                    [](auto& files, const auto& results) { Query::write(files, results); });
}

bool run_query(extras::host& host, const std::string& name) {
    if (name == "q5") return run<nexmark::q5>(host);
    if (name == "q7") return run<nexmark::q7>(host);
    if (name == "q8") return run<nexmark::q8>(host);
    if (name == "q17") return run<nexmark::q17>(host);
    throw std::invalid_argument("--query must be q5, q7, q8 or q17");
}

} // namespace

int main(int argc, char** argv) try {
    extras::host host(argc, argv, about);
    return run_query(host, host.argument("query")) ? 0 : 1;
} catch (const std::exception& wrong) {
    std::cerr << wrong.what() << '\n';
    return 2;
}
