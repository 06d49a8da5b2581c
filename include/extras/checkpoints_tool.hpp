// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../stream/checkpoint_store.hpp"
#include "detail/tools/input_seek.hpp"
#include "detail/tools/job_head.hpp"
#include "log_record.hpp"

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <exception>
#include <functional>
#include <iostream>
#include <memory>
#include <stdexcept>
#include <string>
#include <vector>

namespace joinery::extras {

namespace detail {

inline constexpr const char* checkpoints_usage = R"(Commands; the job may run meanwhile:
  list                             the checkpoints, the latest first
  show                             the members, their inputs, and who the open epoch waits for
  verify [CHECKPOINT]              reads all its objects
  pin NAME [CHECKPOINT]            keeps it as a savepoint
  unpin NAME
  rollback CHECKPOINT              restarts the job from it; later output is emitted again
  copy CHECKPOINT NEW_JOB [STORE]  creates a job from it; run it again to resume
  renumber                         after restoring the store from a backup: moves generation
                                   and epoch ahead, so that no name is used twice
  seek INPUT OFFSET                moves an input of a consumer, as clicks/3; stop the job first

A CHECKPOINT is a savepoint's name, an epoch, or latest (the default).
With --drop-later-inputs, rollback and copy keep only the inputs that the checkpoint has.
With --backwards, seek may go to an earlier offset, so that records are handled again.
With --forget-topic-id, it accepts another topic of that name, such as a copy in a new cluster.
Status: 0 done, 1 refused or damaged, 2 wrong arguments, 3 the store has failed.
)";

inline void list_checkpoints(const std::vector<stream::checkpoint_store::entry>& all,
                             std::ostream& out) {
    out << "epoch\tgeneration\tbytes\tcommitted\tsavepoints\n";
    for (const auto& each : all) {
        const bool has_time = each.committed_ms != 0 && each.committed_ms >> 43U == 0; // fits in ns
        const std::chrono::milliseconds time(each.committed_ms);
        std::string names;
        for (const std::string& name : each.savepoints) names += (names.empty() ? "" : ",") + name;
        out << each.epoch << '\t' << each.generation << '\t' << each.state_bytes << '\t'
            << (has_time ? timestamp(std::chrono::system_clock::time_point(time)) : "-") << '\t'
            << (names.empty() ? "-" : printable(names)) << '\n';
    }
}

} // namespace detail

/// The main() of an operator's tool for a checkpointer's job; see docs/checkpointer/savepoints.md.
/// `help` prints the commands and exit codes. `open` connects to the STORE that `copy` may name.
inline int checkpoints_tool(
    int argc, const char* const* argv, storage::key_value& store, const std::string& job,
    const std::function<std::unique_ptr<storage::key_value>(const std::string&)>& open = {},
    std::ostream& out = std::cout, std::ostream& err = std::cerr) try {
    std::vector<std::string> words(argv + (std::min)(argc, 1), argv + argc);
    const bool restarts = !words.empty() && (words[0] == "rollback" || words[0] == "copy");
    const bool drops_inputs = restarts && std::erase(words, "--drop-later-inputs") != 0;
    const bool seeks = !words.empty() && words[0] == "seek";
    const bool may_go_back = seeks && std::erase(words, "--backwards") != 0;
    const bool forgets_topic_id = seeks && std::erase(words, "--forget-topic-id") != 0;
    const auto is_option = [](const std::string& word) { return word.starts_with('-'); };
    const auto is = [&](const char* command, std::size_t least, std::size_t most) {
        return words.size() > least && words.size() <= most + 1 && words[0] == command &&
               std::none_of(words.begin() + 1, words.end(), is_option);
    };
    const auto which = [&](std::size_t i) { return i < words.size() ? words[i] : "latest"; };
    const auto say = [&](const char* done, std::uint64_t epoch) { out << done << epoch << '\n'; };
    stream::checkpoint_store checkpoints(store, job);
    if (drops_inputs) checkpoints = checkpoints.dropping_later_inputs();
    if (is("list", 0, 0)) {
        detail::list_checkpoints(checkpoints.list(), out);
    } else if (is("show", 0, 0)) {
        const auto head = stream::detail::checkpointing::stored_job(store, job).read();
        for (const std::string& line : detail::lines_of_head(head)) out << line << '\n';
    } else if (is("verify", 0, 1)) {
        const std::vector<std::string> faults = checkpoints.verify(which(1));
        for (const std::string& each : faults) err << each << '\n';
        if (!faults.empty()) return 1;
        out << "intact\n";
    } else if (is("pin", 1, 2)) {
        say("pinned epoch ", checkpoints.pin(words[1], which(2)));
    } else if (is("unpin", 1, 1)) {
        if (!checkpoints.unpin(words[1]))
            throw std::runtime_error("the job has no savepoint '" + words[1] + "'");
    } else if (is("rollback", 1, 1)) {
        say("rolled back to epoch ", checkpoints.roll_back(words[1]));
    } else if (is("copy", 2, 3)) {
        const auto other = words.size() == 4 && open ? open(words[3]) : nullptr;
        if (words.size() == 4 && !other) throw std::invalid_argument("this tool cannot open STORE");
        say("copied epoch ", checkpoints.copy(words[1], other ? *other : store, words[2]));
    } else if (is("renumber", 0, 0)) {
        const auto now = std::chrono::system_clock::now().time_since_epoch();
        const auto number = static_cast<std::uint64_t>(now / std::chrono::microseconds(1));
        checkpoints.renumber(number);
        say("generations and epochs continue after ", number);
    } else if (is("seek", 2, 2)) {
        detail::input_seek seek(words[1], words[2], {may_go_back, forgets_topic_id});
        out << detail::printable(seek.apply({store, job})) << '\n';
    } else {
        const bool is_asked = is("help", 0, 0) || is("--help", 0, 0);
        (is_asked ? out : err) << detail::checkpoints_usage;
        return is_asked ? 0 : 2;
    }
    return 0;
} catch (const storage::store_unavailable& failed) {
    err << detail::printable(failed.what()) << '\n';
    return 3;
} catch (const std::invalid_argument& wrong) {
    err << detail::printable(wrong.what()) << '\n';
    return 2;
} catch (const std::exception& refused) {
    err << detail::printable(refused.what()) << '\n';
    return 1;
}

} // namespace joinery::extras
