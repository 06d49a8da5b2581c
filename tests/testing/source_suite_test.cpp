// SPDX-License-Identifier: Apache-2.0
#include <doctest/doctest.h>

#include <stream/source.hpp>
#include <testing/source_suite.hpp>

#include <algorithm>
#include <array>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <thread>
#include <vector>

namespace source_suite_test {

namespace stream = joinery::stream;
namespace testing = joinery::testing;

namespace {

enum class fault {
    none,
    descends,      // the offsets of two records are exchanged
    reorders,      // another opening gives the records in another order
    seeks_exactly, // finds nothing at an offset that has no record
    seeks_before,  // finds the record before a gap
    stays,         // seeks forward only
    ends_early,    // says so with the last record still to come
    ends_never,
    ends_with_a_record,  // an empty partition does not end
    shares_its_buffer,   // one buffer for all partitions
    shares_its_place,    // one place for all partitions
    belongs_to_a_thread, // gives nothing to another one
    waits,
    has_no_generation, // but another number each time
    throws
};

// Three partitions, of which the second is empty, with gaps between the offsets.
class numbers {
public:
    explicit numbers(fault planted, int openings) : planted_(planted), openings_(openings) {
        for (const std::uint32_t p : {0U, 2U})
            for (std::uint64_t i = 0; i < 20; ++i)
                rows_[p].push_back({i * i + 1, "record " + std::to_string(p * 100 + i)});
        if (planted == fault::descends) std::swap(rows_[0][3].offset, rows_[0][4].offset);
        if (planted == fault::reorders && openings > 1)
            std::swap(rows_[2][7].text, rows_[2][8].text);
    }

    std::uint32_t partitions() const { return 3; }
    void seek(std::uint32_t p, std::uint64_t offset) {
        std::size_t at = 0;
        while (at < rows_[p].size() && rows_[p][at].offset < offset) ++at;
        const bool gap = at < rows_[p].size() && rows_[p][at].offset != offset && offset != 0;
        if (planted_ == fault::seeks_exactly && gap) at = rows_[p].size();
        if (planted_ == fault::seeks_before && gap && at > 0) --at;
        if (planted_ == fault::stays) at = std::max(at, place(p));
        place(p) = at;
    }
    std::optional<stream::record> poll(std::uint32_t p) {
        if (planted_ == fault::throws && place(p) == 9) throw stream::source_failure("no disk");
        if (planted_ == fault::belongs_to_a_thread && std::this_thread::get_id() != maker_)
            return std::nullopt;
        if (place(p) == rows_[p].size()) {
            if (planted_ == fault::waits) std::this_thread::sleep_for(std::chrono::milliseconds(9));
            return std::nullopt;
        }
        const row& found = rows_[p][place(p)++];
        std::string& buffer = buffers_[planted_ == fault::shares_its_buffer ? 0 : p];
        buffer = found.text;
        return stream::record{found.offset, buffer};
    }
    bool ended(std::uint32_t p) {
        if (planted_ == fault::ends_never) return false;
        if (planted_ == fault::ends_with_a_record && rows_[p].empty()) return false;
        return place(p) + (planted_ == fault::ends_early ? 1 : 0) >= rows_[p].size();
    }
    std::uint64_t generation(std::uint32_t) const {
        return planted_ == fault::has_no_generation ? static_cast<std::uint64_t>(openings_) : 1;
    }

private:
    struct row {
        std::uint64_t offset;
        std::string text;
    };
    std::size_t& place(std::uint32_t p) {
        return places_[planted_ == fault::shares_its_place ? 0 : p];
    }

    fault planted_;
    int openings_;
    std::array<std::vector<row>, 3> rows_;
    std::array<std::size_t, 3> places_{};
    std::array<std::string, 3> buffers_;
    std::thread::id maker_ = std::this_thread::get_id();
};

std::vector<std::string> judged(fault planted) {
    int openings = 0;
    testing::source_suite suite([&] { return numbers(planted, ++openings); },
                                std::chrono::milliseconds(200));
    return suite.run();
}

enum class leak {
    none,
    skips,               // continues at the first record that is left
    skips_while_reading, // reports only right after a seek
    skips_from_zero,     // takes seek(0) for "wherever it begins"
    skips_after_a_seek,  // but reports after seek(0)
    skips_to_the_end,    // ends silently if no record is left
    reports_too_little,
    reports_too_much,
    reports_for_ever,
    shortens, // the records behind a gap
    lags,     // its end_offset
    nags      // one warning for ever
};

// Ten records in the partitions 0 and 2, of which those before `first` are removed.
struct retained {
    leak planted;
    const std::uint64_t* first;
    std::array<std::uint64_t, 3> next{};
    std::array<bool, 3> has_read{};

    std::uint32_t partitions() const { return 3; }
    void seek(std::uint32_t p, std::uint64_t offset) {
        next[p] = offset;
        has_read[p] = false;
    }
    std::optional<stream::record> poll(std::uint32_t p) {
        if (p != 1 && next[p] < *first) overtaken(p);
        if (ended(p)) return std::nullopt;
        has_read[p] = true;
        return stream::record{next[p]++, planted == leak::shortens && *first > 0 ? "te" : "text"};
    }
    void overtaken(std::uint32_t p) {
        const std::uint64_t from = next[p];
        const std::uint64_t end = *first + (planted == leak::reports_too_much ? 1 : 0);
        if (planted != leak::reports_for_ever) next[p] = end;
        if (planted == leak::skips || (planted == leak::skips_while_reading && has_read[p]) ||
            (planted == leak::skips_from_zero && from == 0) ||
            (planted == leak::skips_after_a_seek && from != 0 && !has_read[p]) ||
            (planted == leak::skips_to_the_end && end == 10))
            return;
        throw stream::records_lost("gone", from,
                                   end - (planted == leak::reports_too_little ? 1 : 0));
    }
    bool ended(std::uint32_t p) const { return p == 1 || next[p] >= 10; }
    std::uint64_t generation(std::uint32_t) const { return 0; }
    std::optional<std::uint64_t> end_offset(std::uint32_t) const {
        return planted == leak::lags ? 9 : 10;
    }
    std::optional<std::string> poll_warning(std::uint32_t) const {
        return planted == leak::nags ? std::optional<std::string>("again") : std::nullopt;
    }
};

std::string judged(leak planted, std::uint64_t first = 0) {
    testing::source_suite suite([&] { return retained{planted, &first}; });
    std::string all;
    for (const auto& each : suite.run()) all += each + '\n';
    const auto remove = [&](std::uint32_t, std::uint64_t end) { first = end; };
    for (const auto& each : suite.run_removal(0, 10 - first, remove)) all += each + '\n';
    return all;
}

} // namespace

TEST_CASE("the suite has nothing against a right source, and shows its records") {
    testing::source_suite suite([] { return numbers(fault::none, 1); });
    CHECK(suite.run() == std::vector<std::string>());
    REQUIRE(suite.records().size() == 3);
    CHECK(suite.records()[1].empty());
    CHECK(suite.records()[2][3].offset == 10);
    CHECK(suite.records()[2][3].bytes == "record 203");
}

TEST_CASE("the suite finds each fault that a source may have") {
    const auto finds = [](fault planted, const std::string& what) {
        const auto broken = judged(planted);
        const bool found = std::ranges::any_of(
            broken, [&](const std::string& each) { return each.find(what) != std::string::npos; });
        INFO(what, ": ", broken.size(), " found, ", broken.empty() ? "" : broken.front());
        CHECK(found);
    };
    finds(fault::descends, "offsets ascend");
    finds(fault::reorders, "everybody gets the same records");
    finds(fault::seeks_exactly, "seeking into a gap");
    finds(fault::seeks_before, "seeking into a gap");
    finds(fault::stays, "seeking finds the record at the offset");
    finds(fault::ends_early, "no record follows");
    finds(fault::ends_never, "does not end");
    finds(fault::ends_with_a_record, "partition 1 gives nothing and does not end");
    finds(fault::shares_its_buffer, "the bytes of a record stay");
    finds(fault::shares_its_place, "partitions do not disturb each other");
    finds(fault::belongs_to_a_thread, "two threads");
    finds(fault::waits, "poll does not wait");
    finds(fault::has_no_generation, "the generation");
    finds(fault::throws, "does not throw: no disk");
}

TEST_CASE("the suite finds a source that skips silently, or reports wrongly") {
    CHECK(judged(leak::none) == "");
    CHECK(judged(leak::none, 2) == "");
    const auto finds = [](leak planted, const std::string& what) {
        const std::string broken = judged(planted);
        INFO(what, " in: ", broken);
        CHECK(broken.find(what) != std::string::npos);
    };
    finds(leak::skips, "removed records are reported");
    finds(leak::skips_while_reading, "records_lost while it reads");
    finds(leak::skips_from_zero, "records_lost after seek(0)");
    finds(leak::skips_after_a_seek, "records_lost after a seek to one");
    finds(leak::skips_to_the_end, "removed records are reported");
    finds(leak::reports_too_little, "removed records are reported");
    finds(leak::reports_too_much, "names no record that is there");
    finds(leak::reports_for_ever, "continues behind a loss");
    finds(leak::shortens, "changes no other record");
    finds(leak::lags, "end_offset");
    finds(leak::nags, "each warning comes once");
}

TEST_CASE("the suite says when an input is too small to check with") {
    struct one_record : numbers {
        one_record() : numbers(fault::none, 1) {}
        std::uint32_t partitions() const { return 1; }
    };
    testing::source_suite suite([] { return one_record(); });
    REQUIRE(suite.run().size() == 1);
    CHECK(suite.run().front().find("checks little") != std::string::npos);
}

} // namespace source_suite_test
