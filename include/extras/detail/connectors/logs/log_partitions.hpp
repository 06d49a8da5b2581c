// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../../containers/linkage.hpp"
#include "../../../../stream/live_source.hpp"
#include "../../../logs_options.hpp"
#include "../files/inflater.hpp"
#include "../formats/framing.hpp"
#include "log_block.hpp"

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

namespace joinery::extras::detail {

class log_partition;
class log_patterns;

/// The partitions of `logs`, which describes the functions.
class log_partitions {
public:
    JOINERY_DECL log_partitions(const std::vector<std::string>& patterns,
                                const logs_options& options, inflater::factory gunzip);
    JOINERY_DECL log_partitions(const std::string& drop_folder, std::uint32_t count,
                                const logs_options& options, inflater::factory gunzip);
    JOINERY_DECL log_partitions(log_partitions&&) noexcept;
    JOINERY_DECL log_partitions& operator=(log_partitions&&) noexcept;
    JOINERY_DECL ~log_partitions();

    JOINERY_DECL void set_framing(const make_framing& make);
    std::uint32_t size() const { return static_cast<std::uint32_t>(all_.size()); }
    JOINERY_DECL void resume(std::uint32_t p, const stream::resume_point& point);
    JOINERY_DECL std::optional<stream::message> poll(std::uint32_t p);
    JOINERY_DECL log_block* open_block(std::uint32_t p, std::size_t most);
    JOINERY_DECL bool ended(std::uint32_t p) const;
    JOINERY_DECL bool caught_up(std::uint32_t p) const;
    JOINERY_DECL std::optional<stream::bookmark> start_bookmark(std::uint32_t p) const;
    JOINERY_DECL bool is_gone(std::uint32_t p, std::uint64_t file);
    JOINERY_DECL std::optional<std::uint64_t> bytes_behind(std::uint32_t p) const;
    JOINERY_DECL std::optional<std::string> poll_warning(std::uint32_t p);
    JOINERY_DECL std::string place(std::uint32_t p, std::uint64_t offset) const;
    JOINERY_DECL std::optional<std::string> poll_loss(std::uint32_t p);
    JOINERY_DECL std::uint64_t files_left_out(std::uint32_t p) const;
    JOINERY_DECL bool is_unreachable(std::uint32_t p) const;
    JOINERY_DECL bool is_unordered(std::uint32_t p) const;
    JOINERY_DECL std::uint64_t log_of(std::uint32_t p) const;
    JOINERY_DECL std::vector<stream::log_status> list_logs(std::uint32_t p) const;
    JOINERY_DECL void prefer_log(std::uint32_t p, std::uint64_t id);

private:
    std::shared_ptr<log_patterns> patterns_; ///< null for a drop folder
    std::vector<std::unique_ptr<log_partition>> all_;
};

} // namespace joinery::extras::detail

#ifndef JOINERY_COMPILED
#include "log_partitions.ipp"
#endif
