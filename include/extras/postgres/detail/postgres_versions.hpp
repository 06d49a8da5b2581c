// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <algorithm>
#include <cstdint>
#include <cstdlib>
#include <optional>
#include <stdexcept>
#include <string>

namespace joinery::extras::detail {

/// How the numbers in the table joinery_cells become versions that only rise.
///
/// State      the server's mark, "<timeline> <system identifier> <table's oid>", and its epoch.
/// Value      a version has 16 bits for the epoch and 47 for the writes in it. Each cell is at
///            least at the start of the epoch, whether it was written there or not.
/// Invariant  the epoch is at least the timeline, and rises with each change of the mark. It
///            follows from the table and the mark alone, so a standby that missed the record of an
///            epoch still begins a greater one. Rows of 0.2 have the timeline as their epoch.
class postgres_versions {
public:
    struct row {
        std::uint64_t version = 0;
        std::string value;
    };

    postgres_versions() = default;
    /// `greatest` is that of all rows, and is needed only if `recorded` has another mark.
    postgres_versions(const std::string& mark, const std::optional<row>& recorded,
                      std::uint64_t greatest)
        : mark_(mark),
          timeline_(timeline_of(mark)),
          is_recorded_(recorded && recorded->value == mark) {
        const std::uint64_t used = greatest >> bits;
        if (!recorded)
            epoch_ = used <= timeline_ ? timeline_ : used + timeline_;
        else if (const auto before = timeline_of(recorded->value);
                 origin_of(recorded->value) == origin_of(mark) && before <= timeline_)
            epoch_ = (recorded->version >> bits) + (timeline_ - before);
        else // pg_upgrade or a restored dump: timelines begin anew
            epoch_ = used + timeline_;
        if (epoch_ > 0xffff) throw std::runtime_error("joinery_cells has used its 65,535 epochs");
    }

    const std::string& mark() const { return mark_; }
    /// Whether the table has this epoch. No cell is written in it before.
    bool is_recorded() const { return is_recorded_; }
    std::uint64_t start() const { return epoch_ << bits; }

    std::uint64_t of_row(std::uint64_t stored) const {
        const std::uint64_t raised = (std::max)(stored, timeline_ << bits);
        return raised >= start() ? raised : start() + raised % (std::uint64_t{1} << bits);
    }
    /// Above all that was deleted. Rows of 0.2 count from the start of the timeline, and the gap
    /// keeps them from having this version when a write arrives that expects no row.
    std::uint64_t of_missing(std::uint64_t deleted) const {
        constexpr std::uint64_t gap = 1U << 20U;
        return deleted <= timeline_ << bits ? start() : (of_row(deleted) / gap + 1) * gap;
    }

private:
    static constexpr unsigned bits = 47;

    static std::uint64_t timeline_of(const std::string& mark) {
        return std::strtoull(mark.c_str(), nullptr, 16);
    }
    static std::string origin_of(const std::string& mark) {
        return mark.substr(mark.find(' ') + 1);
    }

    std::string mark_;
    std::uint64_t timeline_ = 0, epoch_ = 0;
    bool is_recorded_ = false;
};

} // namespace joinery::extras::detail
