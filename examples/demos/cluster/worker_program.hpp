// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "restore.hpp"
#include "word_count.hpp"
#include "worker_options.hpp"

#include <joinery/extras/host.hpp>
#include <joinery/stream/worker.hpp>

#include <algorithm>
#include <array>
#include <chrono>
#include <csignal>
#include <cstddef>
#include <cstdint>
#include <cstdlib>
#include <exception>
#include <filesystem>
#include <iostream>
#include <optional>
#include <poll.h>
#include <span>
#include <string>
#include <string_view>
#include <unistd.h>
#include <utility>

namespace cluster {

namespace extras = joinery::extras;
namespace gossip = joinery::gossip;
namespace stream = joinery::stream;

// The worker with what only a demo needs: a pace, reports, commands, and a network that can fail.
// Of its source it asks what text_source has: how far it is, and to give no more than it is allowed.
template <class Source>
class demo_worker : public stream::worker<word_count> {
    using worker = stream::worker<word_count>;

public:
    using time_point = gossip::time_point;

    demo_worker(const gossip::identity& who, const worker_options& options, Source& source)
        : worker(who, settings(options)), options_(options), source_(source) {}

    gossip::receipt receive(std::string_view from, std::span<const std::byte> datagram,
                            time_point now) {
        return is_cut_ ? gossip::receipt{} : worker::receive(from, datagram, now);
    }
    std::optional<gossip::outgoing> poll_outgoing(std::span<std::byte> buffer) {
        for (;;) {
            auto next = worker::poll_outgoing(buffer);
            if (next) sent_ += next->size;
            if (!next || !is_cut_) return next;
        }
    }
    void tick(time_point now) {
        obey();
        source_.allow(pace(now));
        worker::tick(now);
        if (now < next_report_) return;
        next_report_ = now + options_.report;
        report();
    }
    // An empty input has no end that could wait for the command.
    bool finished() const { return options_.hold == 0 && worker::finished(); }

private:
    static stream::worker_options settings(const worker_options& options) {
        stream::worker_options made;
        made.copies = options.copies != 0 ? options.copies : options.workers / 2 + 1;
        made.gather = options.copies == 0;
        made.interval = std::chrono::milliseconds(100);
        if (options.cut_every != 0) made.cut_every = options.cut_every;
        return made;
    }

    std::size_t workers_there() const {
        const auto others = members();
        return 1 + static_cast<std::size_t>(std::ranges::count_if(others, &gossip::peer::live));
    }

    // The part of each partition that may be counted by now. Who takes a partition over catches up
    // at once.
    double pace(time_point now) {
        if (paced_ == time_point{}) {
            paced_ = now;
            alone_from_ = now + std::chrono::seconds(5);
        }
        const auto since = now - std::exchange(paced_, now);
        is_complete_ = is_complete_ || workers_there() >= options_.workers || now >= alone_from_;
        if (!is_complete_) return 0;
        part_ = std::max(part_, source_.begun());
        part_ +=
            options_.takes.count() == 0 ? 1 : std::chrono::duration<double>(since) / options_.takes;
        return part_ = std::min(part_, most());
    }
    double most() const {
        return options_.hold == 0 ? 1 : static_cast<double>(options_.hold) / 1000;
    }

    void report() {
        std::string counted;
        bool waits = part_ == most();
        for (const std::uint32_t p : partitions()) {
            append_to_list(counted, std::to_string(p) + ":" + std::to_string(source_.next(p)) +
                                        ":" + std::to_string(source_.records(p)));
            waits = waits && source_.waits(p);
        }
        std::uint64_t stable = 0;
        for (const auto& [which, cut] : state().certificate.entries())
            stable += cut.value()->offset;
        const auto number = [](const char* key, std::uint64_t value) {
            return std::string(" ") + key + "=" + std::to_string(value);
        };
        tell("progress" + number("members", workers_there()) + number("stable", stable) +
             number("given", source_.given()) + number("sent", sent_) +
             number("gossiped", statistics().bytes_out) + number("held", waits ? 1 : 0) +
             " counted=" + counted);
    }

    void obey() {
        // The input may be a terminal that others use, too: it stays as it is.
        for (pollfd input{STDIN_FILENO, POLLIN, 0}; ::poll(&input, 1, 0) > 0;) {
            std::array<char, 256> buffer{};
            const ssize_t got = ::read(STDIN_FILENO, buffer.data(), buffer.size());
            // Whoever gave the commands is gone: so is this worker, as after a kill.
            if (got <= 0) std::_Exit(0);
            for (const char each : std::string_view(buffer.data(), static_cast<std::size_t>(got))) {
                if (each == '\n')
                    obey(std::exchange(line_, {}));
                else
                    line_.push_back(each);
            }
        }
    }
    void obey(const std::string& line) {
        if (line == "cut" || line == "heal")
            is_cut_ = line == "cut";
        else if (line == "finish")
            options_.hold = 0;
        else if (line == "digest")
            tell("state digest=" + digest_of(state()));
        else if (line == "stop")
            std::raise(SIGTERM); // the host leaves the cluster and stores what is left
        else
            throw failure("unknown command '" + line + "'");
    }

    worker_options options_;
    Source& source_;
    std::string line_; // of a command, as far as it is here
    bool is_cut_ = false;
    bool is_complete_ = false; // all workers have been here, or enough time has passed
    double part_ = 0;
    std::uint64_t sent_ = 0; // bytes
    time_point paced_{};
    time_point alone_from_{};
    time_point next_report_{};
};

template <class Source>
void work(const worker_options& options, Source& source) {
    extras::host_settings settings;
    settings.name = options.name;
    settings.listen = "127.0.0.1:" + std::to_string(options.port);
    settings.data = options.store;
    settings.expect = options.workers;
    if (!options.seed_address.empty()) settings.seeds.push_back(options.seed_address);
    extras::host host(settings);

    gossip::identity who = host.identity();
    who.cluster = options.cluster;
    const auto label = std::as_bytes(std::span(options.cluster));
    who.secret.assign(label.begin(), label.end()); // so that workers with several stores have one
    demo_worker worker(who, options, source);
    tell("ready address=" + who.address);
    const bool finished = host.run(worker, source);
    tell((finished ? "finished digest=" : "stopped digest=") + digest_of(worker.state()));
}

// The main function of a worker: counts the source that `open(options)` returns, or reads the disks of
// others.
template <class Open>
int run_worker(int argc, char** argv, std::string_view usage, Open open) {
    if (argc > 1 && std::string_view(argv[1]) == "--help") {
        std::cout << usage;
        return 0;
    }
    std::string name = std::filesystem::path(argv[0]).filename();
    try {
        worker_options options = parse_worker_options(arguments(argc, argv));
        if (!options.name.empty()) name = options.name;
        if (options.restore.empty()) {
            auto source = open(options);
            work(options, source);
        } else {
            restore(options.restore, options.out);
        }
        return 0;
    } catch (const std::exception& error) {
        std::cerr << name << ": " << error.what() << '\n';
        return 2;
    }
}

} // namespace cluster
