// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "stable_cut.hpp"
#include "step.hpp"

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <utility>
#include <vector>

namespace joinery::stream {

/// Names a checkpoint in a job's archive; with offset 0, the named base that `line` begins from.
/// The root is the digest of its bytes, so an object never changes.
struct archive_object {
    std::uint32_t partition = 0;
    stream::line line = {};
    stable_cut at = {};

    friend auto operator<=>(const archive_object&, const archive_object&) = default;
};

/// What a worker asks of its archive. It comes back with the answer filled in.
struct archive_request {
    enum class kind : std::uint8_t { put, get, erase, list };

    kind what = kind::list;
    archive_object object = {};
    std::vector<std::byte> bytes = {};                        ///< for put, and from get
    std::vector<std::pair<archive_object, bool>> listed = {}; ///< and whether each is complete
    bool is_done = false;
    bool is_lost = false;     ///< the archive has answered, and the object is missing or damaged
    std::string problem = {}; ///< to be reported, also if it is done
};

/// Performs one worker's requests in order; see extras::job_archive. No function waits.
class archive_queue {
public:
    virtual ~archive_queue() = default;
    virtual void send(archive_request next) = 0;
    virtual std::optional<archive_request> poll_answer() = 0;
};

/// What a loop calls after each tick of a worker that may have an archive.
void serve_archive(auto& worker) {
    if constexpr (requires { worker.archive(); }) {
        archive_queue* const queue = worker.archive();
        if (queue == nullptr) return;
        while (auto answer = queue->poll_answer()) worker.archive_answered(std::move(*answer));
        for (archive_request& next : worker.poll_archive()) queue->send(std::move(next));
    }
}

} // namespace joinery::stream
