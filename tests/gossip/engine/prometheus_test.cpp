// SPDX-License-Identifier: Apache-2.0
#include <gossip/prometheus.hpp>

#include <doctest/doctest.h>

#include <array>
#include <cstddef>
#include <set>
#include <sstream>
#include <string>
#include <string_view>
#include <vector>

namespace prometheus_test {

namespace gossip = joinery::gossip;
using namespace std::chrono_literals;

namespace {

// Checks the text line by line, as Prometheus reads it, and returns its samples without values.
std::set<std::string> samples_of(const std::string& text) {
    std::set<std::string> families, samples;
    std::string family, helped;
    std::istringstream lines(text);
    for (std::string line; std::getline(lines, line);) {
        if (line.starts_with("# HELP ")) {
            helped = line.substr(7, line.find(' ', 7) - 7);
            CHECK(line.size() > 7 + helped.size() + 5);
            continue;
        }
        if (line.starts_with("# TYPE ")) {
            family = line.substr(7, line.find(' ', 7) - 7);
            CHECK(family == helped);
            CHECK(families.insert(family).second);
            continue;
        }
        REQUIRE(line.starts_with(family + "{node=\""));
        std::size_t at = family.size();
        bool quoted = false;
        for (; quoted || line[at] != '}'; ++at) {
            REQUIRE(at < line.size());
            if (line[at] == '"') quoted = !quoted;
            if (line[at] != '\\') continue;
            const char escaped = line.at(++at);
            CHECK((escaped == '\\' || escaped == '"' || escaped == 'n'));
        }
        CHECK(samples.insert(line.substr(0, at)).second);
        CHECK(line.find_first_not_of("0123456789.", at + 2) == std::string::npos);
    }
    return samples;
}

bool has(const std::string& text, const std::string& line) {
    return text.find("\n" + line + "\n") != std::string::npos;
}

} // namespace

TEST_CASE("statistics as text have each family once and every sample in its family") {
    gossip::statistics all;
    all.bytes_out = 77;
    all.refused_malformed = 3;
    all.bytes_out_by_kind[13] = 5;
    all.members_suspect = 2;
    all.membership.probes = 9;
    const std::vector<gossip::lag> lags{
        {"a \"b\"\n", "x:1", 4, gossip::duration(10), gossip::duration(20)}};
    const std::string text = gossip::to_prometheus(all, "me", lags);
    CHECK(samples_of(text).size() > 100);
    CHECK(has(text, "joinery_gossip_bytes_sent_total{node=\"me\"} 77"));
    CHECK(has(text, "joinery_gossip_refused_total{node=\"me\",reason=\"malformed\"} 3"));
    CHECK(has(text, "joinery_gossip_message_bytes_sent_total{node=\"me\",kind=\"ping\"} 5"));
    CHECK(has(text, "joinery_gossip_members{node=\"me\",status=\"suspect\"} 2"));
    CHECK(has(text, "joinery_gossip_membership_probes_total{node=\"me\"} 9"));
    CHECK(has(text, "joinery_gossip_lag_deltas{node=\"me\",peer=\"a \\\"b\\\"\\n\"} 4"));
}

TEST_CASE("whatever bytes a name has, it is text in a label, and no other's") {
    constexpr std::array<std::string_view, 12> names{
        "a",         "a\xff",         "a\xfe",
        "a\x1b[2J",  "a\x07",         "a\x7f",
        "a\xc2\x9b", "a\xed\xa0\x80", "a\xf4\x90\x80\x80",
        "a\xe2\x82", "a\xe2\x82\xac", "a\"} 1"};
    std::vector<gossip::lag> lags;
    for (const std::string_view name : names) lags.push_back({std::string(name), "", 1, 0s, 0s});
    const std::string text = gossip::to_prometheus({}, "me\xff\r", lags);
    CHECK(samples_of(text).size() == samples_of(gossip::to_prometheus({}, "me")).size() + 5 * 12);
    // Printable ASCII but for the one character that is no control and is whole.
    std::string rest = text;
    for (std::size_t at = 0; (at = rest.find("\xe2\x82\xac")) != std::string::npos;)
        rest.erase(at, 3);
    for (const char each : rest) CHECK((each == '\n' || (each >= ' ' && each < 0x7f)));
    CHECK(has(text, R"(joinery_gossip_lag_deltas{node="me\\xff\\x0d",peer="a\\x1b[2J"} 1)"));
    CHECK(
        has(text, "joinery_gossip_lag_deltas{node=\"me\\\\xff\\\\x0d\",peer=\"a\xe2\x82\xac\"} 1"));
}

TEST_CASE("several nodes are one answer, with times in seconds too") {
    std::vector<gossip::node_report> nodes(2);
    nodes[0].node = "anna";
    nodes[0].counts.updates = 7;
    nodes[1].node = "bert";
    // Two processes may have one name: see id_clash.
    nodes[1].lags = {{"anna", "x:1", 4, 1500ms, 20ns}, {"anna", "x:2", 5, 0s, -5ns}};
    const std::string text = gossip::to_prometheus(nodes);
    samples_of(text);
    CHECK(has(text, "joinery_gossip_updates_total{node=\"anna\"} 7\n"
                    "joinery_gossip_updates_total{node=\"bert\"} 0"));
    CHECK(has(text, "joinery_gossip_lag_seconds{node=\"bert\",peer=\"anna\"} 1.500000000"));
    CHECK(has(text, "joinery_gossip_lag_nanoseconds{node=\"bert\",peer=\"anna\"} 1500000000"));
    CHECK(has(text, "joinery_gossip_round_trip_seconds{node=\"bert\",peer=\"anna\"} 0.000000020"));
    CHECK(has(text, "joinery_gossip_round_trip_nanoseconds{node=\"bert\",peer=\"anna\"} 20"));
    CHECK(gossip::prometheus_content_type == "text/plain; version=0.0.4; charset=utf-8");
}

} // namespace prometheus_test
