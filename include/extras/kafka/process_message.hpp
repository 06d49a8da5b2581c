// SPDX-License-Identifier: Apache-2.0
#pragma once

// Needs Asio and the C++ client of librdkafka, which the program's consumer already links.
#include "../shared_worker.hpp"

#include <algorithm>
#include <cstdint>
#include <librdkafka/rdkafkacpp.h>
#include <string_view>

namespace joinery::extras {

/// Passes a message that `client` has consumed to the worker. Timeouts and errors are ignored.
///
/// A client that resets its offset skips what retention has removed without an error. So this also
/// reports the start of the log to shared_worker::lost, which stops the partition if a removed
/// record was not processed. The start is that of the last fetch: no broker is asked.
template <stream::job Job>
void process_message(shared_worker<Job>& worker, RdKafka::Handle& client,
                     const RdKafka::Message& message) {
    if (message.err() != RdKafka::ERR_NO_ERROR) return;
    std::int64_t low = 0;
    std::int64_t high = 0;
    client.get_watermark_offsets(message.topic_name(), message.partition(), &low, &high);
    // The log may already start behind messages that were fetched and still wait in the client.
    worker.lost(message.partition(), 0, std::clamp<std::int64_t>(low, 0, message.offset()));
    worker.process(message.partition(), message.offset(),
                   std::string_view(static_cast<const char*>(message.payload()), message.len()));
}

} // namespace joinery::extras
