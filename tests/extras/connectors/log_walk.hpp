// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <doctest/doctest.h>

#include "../support/scratch.hpp"
#include "../support/whole_files.hpp"
#include "log_follower.hpp"
#include "saved_text.hpp"

#include <extras/detail/connectors/logs/log_reader.hpp>

#include <cstddef>
#include <cstdint>
#include <filesystem>
#include <map>
#include <random>
#include <string>
#include <utility>
#include <vector>

namespace extras_test {

/// Writers, logrotate and a job that is killed, in a random order on real files. The job may run
/// between any two system calls of a rotation. The model is the text of each log.
class log_walk {
public:
    struct habits {
        std::string banner = {};   ///< lines that begin with b, at the start of each file
        bool leaves_zeros = false; ///< the writer does not append
        bool is_rising = false;
        bool is_plain = false; ///< the pattern has no *, and an older file is not to be read
        joinery::stream::job_rules rules = joinery::stream::job_rules::v1_0;
    };

    log_walk(unsigned seed, habits with)
        : random_(seed), dated_(seed % 2 == 1), habits_(std::move(with)) {
        job_.rules = habits_.rules;
        job_.replays();
        begin_log(0);
        if (!habits_.is_plain) return;
        write_file(at(dated_              ? "a-20250101"
                      : habits_.is_rising ? "a.0"
                                          : "a.999"),
                   habits_.banner + "old\n");
        while (logs_[0].read == habits_.banner.size()) {
            write(logs_[0]);
            read(~std::size_t{0});
        }
        job_.checkpoint();
    }

    void step() {
        const std::size_t what = below(20);
        if (what < 8) write(logs_.back());
        if (what == 8 || what == 9) write(logs_[below(logs_.size())]);
        if (what == 10 || what == 11) rotate(what == 11);
        if (what == 12) compress(logs_[below(logs_.size())]);
        if (what == 13) remove_oldest();
        run_job();
    }
    void finish() {
        if (has_banner()) write(logs_.back());
        read(~std::size_t{0});
        std::size_t behind = 0;
        for (const log& each : logs_) behind += each.text.size() - each.read;
        CHECK(job_.source.bytes_behind(0).value() == behind);
        CHECK(banner_bytes_ == habits_.banner.size() * logs_.size());
    }

private:
    struct log {
        std::string name; ///< empty once it is deleted
        std::string text = {};
        std::string unwritten = {};
        std::size_t lines = 0;
        std::size_t read = 0;
        std::size_t in_checkpoint = 0;
        bool has_writer = true;
        std::string zeros = {};
    };

    std::size_t below(std::size_t n) { return random_() % n; }
    std::filesystem::path at(const std::string& name) const { return folder_.path() / name; }
    bool has_banner() const { return !habits_.banner.empty(); }
    // Writes to old files make their times useless.
    joinery::extras::logs source() const {
        using enum joinery::extras::log_numbering;
        joinery::extras::logs_options options = at_once;
        options.numbering = habits_.is_rising ? higher_is_newer : higher_is_older;
        return joinery::extras::logs({at(habits_.is_plain ? "a" : "a*")}, options);
    }

    // Banners are counted apart, since a file that has nothing else is like a copy of any other.
    void begin_log(std::size_t zeros) {
        logs_.push_back({.name = "a",
                         .text = habits_.banner,
                         .read = habits_.banner.size(),
                         .zeros = std::string(zeros, '\0')});
        write_file(at("a"), logs_.back().zeros + habits_.banner);
    }
    void write(log& to) {
        if (!to.has_writer) return;
        for (std::size_t n = to.unwritten.empty() ? 1 + below(5) : 0; n > 0; --n)
            to.unwritten += std::to_string(&to - logs_.data()) + ' ' + std::to_string(to.lines++) +
                            std::string(below(10) == 0 ? below(6000) : below(9), 'x') + '\n';
        const std::string some =
            to.unwritten.substr(0, below(3) == 0 && !has_banner() ? 1 + below(to.unwritten.size())
                                                                  : to.unwritten.size());
        append(at(to.name), some);
        to.text += some;
        to.unwritten.erase(0, some.size());
    }
    void move(log& which, const std::string& name) {
        std::filesystem::rename(at(which.name), at(name));
        which.name = name;
        run_job();
    }
    void rotate(bool copy) {
        const std::size_t count = logs_.size();
        log& last = logs_.back();
        const std::size_t first_end = last.text.find('\n', habits_.banner.size());
        if (first_end == std::string::npos) return;
        for (std::size_t i = 0; !dated_ && !habits_.is_rising && i + 1 < count; ++i)
            if (!logs_[i].name.empty())
                move(logs_[i], "a." + std::to_string(count - i) +
                                   (logs_[i].name.ends_with(".gz") ? ".gz" : ""));
        const std::string name = dated_ ? "a-20260131-" + std::to_string(count)
                                        : "a." + std::to_string(habits_.is_rising ? count : 1);
        if (copy) {
            write_file(at(name),
                       last.zeros + last.text.substr(0, first_end + below(last.text.size())));
            run_job();
            write(last);
            append(at(name), (last.zeros + last.text).substr(std::filesystem::file_size(at(name))));
            run_job();
            last.name = name;
            last.has_writer = false;
        } else {
            move(last, name);
        }
        begin_log(copy && habits_.leaves_zeros ? last.zeros.size() + last.text.size() : 0);
    }
    void compress(log& which) {
        if (&which == &logs_.back() || which.name.empty() || which.name.ends_with(".gz")) return;
        const std::string packed = gzip(which.zeros + which.text);
        for (std::size_t done = 0; done < packed.size(); run_job()) {
            const std::string some = packed.substr(done, 1 + below(packed.size()));
            append(at(which.name + ".gz"), some);
            done += some.size();
        }
        std::filesystem::remove(at(which.name));
        which.name += ".gz";
        which.has_writer = false;
    }
    void remove_oldest() {
        log& oldest = logs_[removed_];
        if (removed_ + 1 == logs_.size() || oldest.in_checkpoint < oldest.text.size()) return;
        if (habits_.is_plain && logs_[removed_ + 1].in_checkpoint <= habits_.banner.size()) return;
        std::filesystem::remove(at(std::exchange(oldest.name, {})));
        oldest.has_writer = false;
        ++removed_;
    }

    void run_job() {
        const std::size_t what = below(12);
        if (what < 3) read(below(6));
        if (what == 3) read(~std::size_t{0});
        if (what == 4) {
            job_.checkpoint();
            for (log& each : logs_) each.in_checkpoint = each.read;
        }
        if (what == 5) job_.source = source();
        if (what == 5 || what == 6) {
            REQUIRE(job_.replays());
            was_idle_ = job_.since.empty();
        }
    }
    void read(std::size_t most) {
        // While records flow, the source does not look at the folder for each one.
        const bool in_order = was_idle_;
        for (; most > 0; --most) {
            const auto next = job_.next();
            was_idle_ = !next;
            if (!next) break;
            check(*next, in_order);
        }
        if (most == 0) return;
        REQUIRE(job_.source.caught_up(0));
        for (const log& each : logs_)
            REQUIRE_MESSAGE(is_read(each), each.name, ": ", each.read, " of ", each.text.size());
    }
    // A log without a line end is finished when a later one has begun, or it is packed.
    bool is_finished(const log& which) const {
        const bool is_last_begun =
            &which == &logs_.back() || (&which + 1 == &logs_.back() && logs_.back().text.empty());
        return !is_last_begun || which.name.ends_with(".gz");
    }
    bool is_read(const log& which) const {
        return is_finished(which) ? which.read == which.text.size()
                                  : which.text.find('\n', which.read) == std::string::npos;
    }
    void check(const log_follower::record& got, bool in_order) {
        INFO("record ", got.offset, ": ", got.text.substr(0, 20));
        REQUIRE(got.offset == count_++);
        if (got.text.starts_with('b')) {
            banner_bytes_ += got.text.size() + 1;
            return;
        }
        const std::uint64_t id = got.mark.file & ~joinery::extras::detail::cut_bits;
        if (has_banner() || !index_of_.contains(id)) index_of_[id] = std::stoul(got.text);
        const std::size_t index = index_of_[id];
        log& from = logs_.at(index);
        const std::string bytes = from.text.substr(from.read, got.mark.end - from.read);
        const bool is_cut = got.mark.file != id;
        REQUIRE(bytes == got.text + (is_cut ? "" : "\n"));
        if (is_cut) REQUIRE(is_finished(from));
        from.read = got.mark.end;
        for (std::size_t i = 0; in_order && i < index; ++i) REQUIRE(is_read(logs_[i]));
    }

    scratch folder_;
    std::mt19937 random_;
    bool dated_;
    habits habits_;
    log_follower job_{source()};
    std::vector<log> logs_;
    std::map<std::uint64_t, std::size_t> index_of_;
    std::size_t banner_bytes_ = 0;
    std::size_t removed_ = 0;
    std::uint64_t count_ = 0;
    bool was_idle_ = true;
};

} // namespace extras_test
