// SPDX-License-Identifier: Apache-2.0
#include <gossip/detail/shared/log_file.hpp>

#include <doctest/doctest.h>

#include <algorithm>
#include <cstddef>
#include <span>
#include <string>
#include <utility>
#include <vector>

namespace log_file_test {

using joinery::gossip::log_entry;
using joinery::gossip::log_file;

namespace {

std::span<const std::byte> bytes_of(const std::string& text) {
    return std::as_bytes(std::span(text));
}

// The bytes that are appended for one entry.
std::vector<std::byte> entry(log_file& log, const std::string& text) {
    log.there = true;
    log.add(log_entry::update, bytes_of(text), 1);
    auto bytes = log.write(1);
    log.written();
    return bytes;
}

// What is read of these parts, and whether they are whole.
std::pair<std::string, bool> read(std::uint64_t number,
                                  const std::vector<std::vector<std::byte>>& parts) {
    std::vector<std::byte> all;
    for (const auto& each : parts) all.insert(all.end(), each.begin(), each.end());
    std::string text;
    log_file log(number);
    const bool whole = log.read(all, [&](log_entry, std::span<const std::byte> body) {
        for (const std::byte each : body) text += static_cast<char>(each);
    });
    return {text, whole};
}

std::vector<std::byte> log_of(const std::vector<std::string>& texts) {
    log_file log(7);
    for (const std::string& each : texts) log.add(log_entry::update, bytes_of(each), 1);
    return log.write(1);
}
bool is_damaged(const std::vector<std::byte>& bytes) {
    log_file log(7);
    log.read(bytes, [](log_entry, std::span<const std::byte>) {});
    return log.is_damaged();
}

} // namespace

TEST_CASE("a log ends at the first entry that is damaged, missing or torn (rule I1)") {
    log_file log(7);
    const auto a = entry(log, "a"), b = entry(log, "b"), c = entry(log, "c");
    CHECK(read(7, {a, b, c}) == std::pair<std::string, bool>("abc", true));
    CHECK(read(7, {a, c}) == std::pair<std::string, bool>("a", false));
    CHECK(read(8, {a, b, c}) == std::pair<std::string, bool>("", false));
    for (std::size_t at = 0; at < b.size(); ++at) {
        auto changed = b;
        changed[at] ^= std::byte{1};
        CHECK(read(7, {a, changed, c}) == std::pair<std::string, bool>("a", false));
        const std::vector<std::byte> torn(b.begin(), b.begin() + static_cast<std::ptrdiff_t>(at));
        CHECK(read(7, {a, torn, c}) == std::pair<std::string, bool>("a", false));
        CHECK(read(7, {a, torn}).second == torn.empty());
    }
}

TEST_CASE("an entry that was written again after a failure counts once") {
    log_file log(7);
    const auto a = entry(log, "a"), b = entry(log, "b"), c = entry(log, "c");
    CHECK(read(7, {a, b, b, c}) == std::pair<std::string, bool>("abc", true));
    CHECK(read(7, {a, b, a, b, c}) == std::pair<std::string, bool>("abc", true));
}

TEST_CASE("a log's name is its prefix and its number") {
    CHECK(log_file(0xab).name() == "replica-log-00000000000000ab");
    CHECK(joinery::gossip::log_file(0xab, "shard-").name() == "shard-00000000000000ab");
    CHECK(log_file::number_of("shard-f0000000000000ab", "shard-") == 0xf0000000000000abU);
}

TEST_CASE("a flipped bit is damage anywhere, and a write that was cut short is none") {
    const auto whole = log_of({"first", "second", std::string(130, 'x')});
    CHECK(!is_damaged(whole));
    for (std::size_t at = 0; at < whole.size(); ++at) {
        CAPTURE(at);
        for (unsigned bit = 0; bit < 8; ++bit) {
            auto changed = whole;
            changed[at] ^= std::byte{1} << bit;
            CHECK(is_damaged(changed));
        }
        auto torn = whole;
        torn.resize(at);
        CHECK(!is_damaged(torn));
        auto repeated = whole; // after a failure that was none
        repeated.insert(repeated.end(), torn.begin(), torn.end());
        CHECK(!is_damaged(repeated));
        torn.resize(whole.size() + at % 2);
        CHECK(!is_damaged(torn));
    }
}

TEST_CASE("a sector of zeros is damage only with an entry behind it") {
    const std::string large(2000, 'x');
    for (const std::ptrdiff_t at : {0, 512, 1024}) {
        auto last = log_of({large}), followed = log_of({large, "more"});
        for (auto* each : {&last, &followed}) std::fill_n(each->begin() + at, 512, std::byte{0});
        CHECK(!is_damaged(last));
        CHECK(is_damaged(followed));
    }
}

TEST_CASE("a link of zeros is damage if the next entry follows the right one") {
    auto bytes = log_of({"first", "second"});
    std::fill_n(bytes.begin() + 7, 8, std::byte{0});
    CHECK(is_damaged(bytes));
}

} // namespace log_file_test
