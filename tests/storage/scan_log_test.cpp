// SPDX-License-Identifier: Apache-2.0
#include <storage/detail/shared/scan_log.hpp>

#include <doctest/doctest.h>

#include <algorithm>
#include <cstddef>
#include <vector>

namespace scan_log_test {

using namespace joinery::storage::detail;
using bytes = std::vector<std::byte>;

constexpr log_format format{.first_link = 1,
                            .may_be_body = [](bytes_view body) { return body[0] == std::byte{1}; },
                            .search_effort = 16,
                            .has_single_writes = true};

/// How a log ends whose last frame begins at `offset`, and has zeros for its first `lost` bytes.
log_end end_with_zeros(std::size_t offset, std::size_t body_size, std::size_t lost) {
    constexpr std::size_t around_first_body = 2 + 1 + link_size;
    bytes log;
    const bytes first(offset - around_first_body, std::byte{7}), last(body_size, std::byte{7});
    const auto link = append_frame(log, format.first_link, std::byte{1}, first);
    REQUIRE(log.size() == offset);
    append_frame(log, link, std::byte{1}, last);
    std::ranges::fill(std::span(log).subspan(offset, lost), std::byte{0});
    const log_scan scan = scan_log(log, format, [](bytes_view) {});
    CHECK(scan.good_bytes == offset);
    return scan.end;
}

TEST_CASE("a write is torn if a lost sector has held only the length of its frame") {
    CHECK(end_with_zeros(511, 20, 1) == log_end::torn);
    CHECK(end_with_zeros(511, 200, 1) == log_end::torn);
    CHECK(end_with_zeros(1022, 200, 2) == log_end::torn);
}

TEST_CASE("a length of zeros is damage if no sector ends with it") {
    CHECK(end_with_zeros(510, 20, 1) == log_end::damaged);
    CHECK(end_with_zeros(512, 200, 2) == log_end::damaged);
}

} // namespace scan_log_test
