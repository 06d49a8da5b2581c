// SPDX-License-Identifier: Apache-2.0
// The same job from the topic clicks to the topic minutes. A message is a row of CSV, and a
// click's key is its user. Compile it with -DWITH_KAFKA.
#pragma once

#include "job.hpp"

#include <joinery/extras/host.hpp>

#ifdef WITH_KAFKA
#include <joinery/extras/csv.hpp>
#include <joinery/extras/kafka/kafka_sink.hpp>
#include <joinery/extras/kafka/kafka_source.hpp>

#include <iomanip>
#include <sstream>

void run(extras::host& host, auto& clicks, auto open_sink, auto write_row); // in main.cpp

inline void send_row(extras::kafka_transaction& out, const minute_row& row) {
    std::ostringstream value;
    value << row.start.time_since_epoch().count() << ',' << row.clicks << ',' << row.users << ','
          << std::quoted(row.top_pages, '"', '"');
    out.send("minutes", "all", value.str()); // one key keeps them in order
}

inline int from_kafka(extras::host& host, const std::string& broker) {
    extras::csv clicks(extras::kafka_source(broker, "clicks"), {.columns = {"at", "user", "page"}});
    const auto open_sink = [&] { return extras::kafka_sink(broker, "totals"); };
    run(host, clicks, open_sink, send_row);
    return 0;
}
#else
inline int from_kafka(extras::host&, const std::string&) {
    throw std::runtime_error("this program is built without Kafka");
}
#endif
