// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "log_partition.hpp"
#include "log_partitions.hpp"

#include <algorithm>
#include <stdexcept>

namespace joinery::extras::detail {

log_partitions::log_partitions(const std::vector<std::string>& patterns,
                               const logs_options& options, inflater::factory gunzip)
    : patterns_(std::make_shared<log_patterns>(patterns)) {
    for (const std::string& each : patterns) {
        if (each.empty()) throw std::invalid_argument("a pattern of logs is empty");
        if (std::ranges::count(patterns, each) > 1)
            throw std::invalid_argument("the pattern " + each + " is given twice");
        all_.push_back(
            std::make_unique<log_partition>(log_pattern(each), size(), patterns_, options, gunzip));
    }
    if (patterns.empty()) throw std::invalid_argument("logs need a pattern");
}

log_partitions::log_partitions(const std::string& drop_folder, std::uint32_t count,
                               const logs_options& options, inflater::factory gunzip) {
    if (count == 0) throw std::invalid_argument("an input needs a partition");
    for (std::uint32_t p = 0; p < count; ++p)
        all_.push_back(std::make_unique<log_partition>(log_pattern(drop_folder, p, count), p,
                                                       nullptr, options, gunzip));
}

log_partitions::log_partitions(log_partitions&&) noexcept = default;
log_partitions& log_partitions::operator=(log_partitions&&) noexcept = default;
log_partitions::~log_partitions() = default;

void log_partitions::set_framing(const make_framing& make) {
    for (const auto& each : all_) each->set_framing(make);
}

void log_partitions::resume(std::uint32_t p, const stream::resume_point& point) {
    all_.at(p)->resume(point);
    if (patterns_) patterns_->note_bookmarks(p, point);
}

std::optional<stream::message> log_partitions::poll(std::uint32_t p) { return all_.at(p)->poll(); }

log_block* log_partitions::open_block(std::uint32_t p, std::size_t most) {
    return all_.at(p)->open_block(most);
}

bool log_partitions::ended(std::uint32_t p) const { return all_.at(p)->ended(); }

bool log_partitions::caught_up(std::uint32_t p) const { return all_.at(p)->caught_up(); }

std::optional<stream::bookmark> log_partitions::start_bookmark(std::uint32_t p) const {
    return all_.at(p)->start_bookmark();
}

bool log_partitions::is_gone(std::uint32_t p, std::uint64_t file) {
    return all_.at(p)->is_gone(file);
}

std::optional<std::uint64_t> log_partitions::bytes_behind(std::uint32_t p) const {
    return all_.at(p)->bytes_behind();
}

std::optional<std::string> log_partitions::poll_warning(std::uint32_t p) {
    return all_.at(p)->poll_warning();
}

std::string log_partitions::place(std::uint32_t p, std::uint64_t offset) const {
    return all_.at(p)->place(offset);
}

std::optional<std::string> log_partitions::poll_loss(std::uint32_t p) {
    return all_.at(p)->poll_loss();
}

std::uint64_t log_partitions::files_left_out(std::uint32_t p) const {
    return all_.at(p)->files_left_out();
}

bool log_partitions::is_unreachable(std::uint32_t p) const { return all_.at(p)->is_unreachable(); }

bool log_partitions::is_unordered(std::uint32_t p) const { return all_.at(p)->is_unordered(); }

std::uint64_t log_partitions::log_of(std::uint32_t p) const { return all_.at(p)->log_of(); }

std::vector<stream::log_status> log_partitions::list_logs(std::uint32_t p) const {
    return all_.at(p)->list_logs();
}

void log_partitions::prefer_log(std::uint32_t p, std::uint64_t id) { all_.at(p)->prefer_log(id); }

} // namespace joinery::extras::detail
