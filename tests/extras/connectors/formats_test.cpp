// SPDX-License-Identifier: Apache-2.0
// Has generated cases.
// csv, json_lines and access_log, over real files and over single messages.
#include <doctest/doctest.h>

#include "../../cases.hpp"
#include "../support/scratch.hpp"
#include "../support/whole_files.hpp"
#include "framing_laws.hpp"
#include "saved_text.hpp"
#include "server_lines.hpp"

#include <extras/access_log.hpp>
#include <extras/csv.hpp>
#include <extras/detail/connectors/formats/csv_framing.hpp>
#include <extras/simdjson/json_lines.hpp>
#include <extras/zlib/logs.hpp>
#include <stream/collector.hpp>

#include <chrono>
#include <cstdint>
#include <fstream>
#include <optional>
#include <random>
#include <string>
#include <utility>
#include <vector>

namespace formats_test {

namespace extras = joinery::extras;
namespace stream = joinery::stream;
using extras_test::shown;
using lines = std::vector<std::string>;

template <class Source, class Show = decltype(&shown)>
lines drain(Source& source, Show show = &shown) {
    lines all;
    while (const auto record = source.poll_message(0)) {
        try {
            all.push_back(record->problem.empty() ? show(*record) : shown(*record));
        } catch (const stream::bad_field& thrown) {
            all.push_back(std::string("!") + thrown.what());
        }
    }
    return all;
}

struct saved {
    explicit saved(const std::string& text) { extras_test::write_file(path, text); }
    void append(const std::string& text) const { std::ofstream(path, std::ios::app) << text; }
    extras::logs whole() const { return extras::logs({path}, {.complete = true}); }
    extras::logs growing(std::size_t max_line = 1000) const {
        extras::logs_options options;
        options.max_line = max_line;
        options.rescan = {};
        return extras::logs({path + "*"}, options);
    }

    extras_test::scratch folder;
    std::string path = folder.path() / "input";
};

std::string visit(const stream::message& r) {
    return std::string(r.text("site")) + " " +
           std::to_string(r.time("at").time_since_epoch().count() / 1000 % 86400) + " " +
           std::to_string(r.number("ms").real());
}

template <class Show = decltype(&shown)>
lines csv_of(const std::string& text, const extras::csv_options& options = {}, Show show = &shown) {
    const saved file(text);
    extras::csv source(file.whole(), options);
    return drain(source, show);
}
lines json_of(const std::string& text) {
    const saved file(text);
    extras::json_lines source(file.whole());
    return drain(source);
}
lines access_of(const std::string& text, const extras::access_log_options& options = {}) {
    const saved file(text);
    extras::access_log source(file.whole(), options);
    return drain(source);
}

/// The records of a finished file, and then the warning of its format.
template <class Show = decltype(&shown)>
lines with_warning(const extras::detail::make_framing& make, std::string_view text,
                   stream::job_rules rules = stream::job_rules::v1_0, Show show = &shown) {
    const auto format = make(rules);
    format->expect_finished_file();
    text.remove_prefix(format->read_head(text, true).value());
    lines all;
    while (!text.empty()) {
        stream::message record;
        if (format->read_record(text, record) != 0) all.push_back(show(record));
        text.remove_prefix(format->find_record(text, true).value().next);
    }
    if (const auto warning = format->take_warning()) all.push_back(*warning);
    return all;
}

std::string ms_of(const stream::message& r) {
    return r.has("ms") ? std::to_string(r.number("ms").real()) : "none";
}
std::string request(const std::string& tail) {
    return R"(::1 - - [03/Apr/2026:16:05:09 +0200] "GET / HTTP/1.1" 200 1 "-" "curl" )" + tail +
           "\n";
}

/// Each line has its part, and is a problem if that begins with `!`.
void check_parts(const lines& found, const lines& parts) {
    INFO("first: ", found.empty() ? "" : found[0]);
    REQUIRE(found.size() == parts.size());
    for (std::size_t i = 0; i < parts.size(); ++i) {
        const bool bad = parts[i].starts_with('!');
        INFO(found[i], " should have ", parts[i]);
        CHECK((found[i].starts_with('!') == bad &&
               found[i].find(parts[i].substr(bad ? 1 : 0)) != std::string::npos));
    }
}

/// A source of single messages with some of the optional members.
struct topic {
    std::uint32_t partitions() const { return 1; }
    void seek(std::uint32_t, std::uint64_t offset) { at = offset; }
    std::optional<stream::message> poll_message(std::uint32_t) {
        if (at == values.size()) return std::nullopt;
        ++at;
        return stream::message{at - 1, values[at - 1],
                               "key",  stream::timestamp(),
                               trace,  values[at - 1] == "lost" ? "unreadable" : ""};
    }
    bool ended(std::uint32_t) const { return false; }
    bool caught_up(std::uint32_t) const { return at == values.size(); }
    std::string place(std::uint32_t, std::uint64_t offset) const { return std::to_string(offset); }

    lines values;
    std::size_t at = 0;
    static constexpr stream::header trace[] = {{"trace", "7"}};
};

template <class Source>
concept has_end_offset = requires(Source& source) { source.end_offset(0U); };
static_assert(stream::live_source<extras::csv<topic>> && !has_end_offset<extras::csv<topic>> &&
              !stream::changing_source<extras::json_lines<topic&>>);
static_assert(stream::changing_source<extras::access_log<extras::logs>>);

TEST_CASE("an emitted row takes a copy of a text field") {
    using row = std::pair<std::string, double>;
    std::string shop = "tea";
    const stream::header fields[] = {{"shop", shop}, {"price", "2.5"}};
    const stream::message r{.headers = fields};
    using collector = stream::collector<std::string, stream::detail::no_fields, row>;
    static_assert(requires(collector& out) { out.emit_row({r.text("shop"), r.number("price")}); });
    const stream::detail::row_of_views<row> given{r.text("shop"), r.number("price")};
    shop[0] = 's';
    CHECK(given.row == row("tea", 2.5));
}

TEST_CASE("CSV as people save it gives the result of the clean file") {
    const lines clean{"a 10 1.500000", "b 70 2.250000"};
    const std::string one = "a,2026-04-03 00:00:10,1.5";
    const std::string two = "b,2026-04-03 00:01:10,2.25";
    const std::string rows = one + "\n" + two + "\n";
    const std::string table = "site,at,ms\n" + rows;
    const lines variants{
        table,
        "\xEF\xBB\xBFsite,at,ms\r\n" + one + "\r\n" + two,
        "site,at,ms\r" + one + "\r" + two + "\r",
        " Site , AT,\"Ms \"\n" + rows,
        "site,at,ms,\n" + one + ",\n" + two + ",,,\n",
        "\n\nsite,at,ms\n\n" + one + "\n,,\n \t\n\"\",\"\",\"\"\n" + two + "\n,,\n\n",
        "site,at,ms\n" + one + "\n\xEF\xBB\xBF\"SITE\",at,ms\n" + two + "\n",
        "Visits\nof April\n" + table,
        "Visits, April\n\n" + table,
        "Visits,,\n,,\n" + table,
        "Exported,2026-04-04\nBy,Ann\n" + table,
        "\"Visits of\n" + table,
        "Where,When,,\nsite,at,ms,\"long\nname\"\n" + one + ",x\n" + two + ",y\n",
        "Visits, April\nsite;at;ms\na;03.04.2026 00:00:10;1,5\nb;03.04.2026 00:01:10;2,250\n",
        "site\tat\tms\na\t20260403T000010\t1.5\n\t\t\n\"b\"\t20260403T000110\t2.250\n",
        "ms | at | site\n1.5 | 1775174410 | a\n2.25 | 1775174470000 | \"b\" \n",
        "sep=^\nsite^at^ms\na^1775174410^1.5\nb^1775174470^2.25\n",
        "site;at;ms;a, b, c, d, e\na;1775174410;1.5;x\nb;1775174470;2.25;y\n",
        ",site,at,ms\n0," + one + "\n1," + two + "\n",
        extras_test::gzip(table)};
    for (const std::string& text : variants) {
        INFO(text);
        CHECK(csv_of(text, {}, &visit) == clean);
    }
    CHECK(csv_of(rows, {.columns = {"site", "at", "ms"}}, &visit) == clean);
    CHECK(csv_of(table, {.columns = {"site", "at", "ms"}}, &visit) == clean);
    CHECK(csv_of("x,y,z\n" + rows, {.columns = {"site", "at", "ms"}, .header_line = 1}, &visit) ==
          clean);
    CHECK(csv_of("From,2026,to,2027\n\n" + table, {.header_line = 3}, &visit) == clean);
    CHECK(csv_of("a b\n1  \n", {.separator = ' '}) == lines{"a=1|b="});
    CHECK(csv_of("word\nx;y\n", {.separator = ','}) == lines{"word=x;y"});
    CHECK(csv_of("word\nx\ny\n") == lines{"word=x", "word=y"});
    CHECK(csv_of("a,b\n\" x,\"\"y\"\"\r\n\",5\" nail\n") == lines{"a= x,\"y\"\r\n|b=5\" nail"});
    CHECK(csv_of("a,b\n").empty());
}

TEST_CASE("a CSV row that cannot be read names the cause and spoils no other") {
    check_parts(csv_of("a,b\n1\n1,2,3\n\"x\"y,2\n\"open,2\n3,4\n\"5\",6\n7,\"8\n9,10\n"),
                {"!1 field, but the header in line 1 has 2 (a, b)", "!needs quotes",
                 "!field 1 continues behind its closing quote", "!field 1 has a quote that is not",
                 "a=3|b=4", "a=5|b=6", "!field 2 has a quote", "a=9|b=10"});
    check_parts(csv_of("x,1,2\na,b,c\n"), {"!no header row", "!set .header_line or .columns"});
    check_parts(csv_of("x,1\na,b\n"), {"!no header row", "!no header row"});
    const std::string doubtful = "site;at;ms\na;03/04/2026;1.234\n";
    const auto ms = [](const stream::message& r) { return std::to_string(r.number("ms").real()); };
    check_parts(csv_of(doubtful, {}, ms), {"!\"1.234\" is ambiguous"});
    check_parts(csv_of("a;ms\nx;1\n0,5;1.234\n0.5;1.234\n1.5;1,234\n", {}, ms),
                {"1.0", "1234.0", "!ambiguous", "!ambiguous"});
    check_parts(csv_of("a,ms\nx,0.5\ny,\"1,234\"\n", {}, ms), {"0.5", "1234.0"});
    check_parts(csv_of("a\tms\nx\t0,5\ny\t1.234\n", {}, ms), {"0.5", "!ambiguous"});
    check_parts(
        csv_of(doubtful,
               {.decimal = stream::decimal_mark::comma, .time = stream::time_format::day_first},
               &visit),
        {"a 0 1234.0"});
    CHECK_THROWS_AS(csv_of("", {.separator = '"'}), std::invalid_argument);
}

TEST_CASE("a line break arrives in two writes; a row lacks a column") {
    const saved file("Notes\nid,no");
    extras::csv source(file.growing());
    CHECK(drain(source).empty());
    file.append("te\n1,\"first\n");
    CHECK(drain(source).empty());
    file.append("second\"\n");
    CHECK(drain(source) == lines{"id=1|note=first\nsecond"});
    file.append("2\n3,c\n");
    const auto bad = source.poll_message(0);
    REQUIRE(bad);
    CHECK((bad->bytes == "2" && bad->offset == 1 && !bad->problem.empty()));

    // Another reader continues there, and each file has its own header.
    const stream::bookmark read[] = {bad->bookmark};
    extras_test::write_file(file.path + ".new", "note;id\nd;4\n");
    extras::csv next(file.growing());
    next.resume(0, {2, read, {}});
    CHECK(drain(next) == lines{"id=3|note=c", "note=d|id=4"});
}

TEST_CASE("a quote that is still open after max_line makes its first line a bad record") {
    const saved file("a,b\n1,\"open\n2,x\n");
    extras::csv source(file.growing(20));
    CHECK(drain(source).empty());
    file.append("3,y\n4,z\n5,w\n");
    check_parts(drain(source), {"!20 bytes", "a=2", "a=3", "a=4", "a=5"});
}

void check_growth(const std::string& text, const extras::csv_options& options,
                  bool is_finished = false) {
    const auto read = [&](std::size_t step) {
        extras::detail::csv_framing format(options);
        if (is_finished) format.expect_finished_file();
        return extras_test::read_growing(format, text, step);
    };
    const auto whole = read(text.size() + 1);
    REQUIRE(read(1) == whole);
    REQUIRE((whole.empty() || (whole[0].second != "replay differs" && whole[0].first != 0)));
}

TEST_CASE("CSV gives the same records however its file grows") {
    const lines pieces{
        ",", ",", ";", "\t",    "\n", "\n",  "\r\n", "\r",      "\"",           "\"\"",
        " ", "a", "b", "a,b\n", "1",  "1,5", "2.5",  "sep=;\n", "\xEF\xBB\xBF", "\xE4"};
    for (unsigned seed = 0; seed < joinery_test::share_of(4000U); ++seed) {
        std::mt19937 random(seed);
        std::string text;
        for (auto count = random() % 30; count > 0; --count)
            text += pieces[random() % pieces.size()];
        const extras::csv_options options{.columns = seed % 4 == 0 ? lines{"a", "b"} : lines{},
                                          .header_line = seed % 5 == 0 ? 2U : 0U};
        INFO("seed ", seed, ": ", text);
        check_growth(text, options);
    }
}

TEST_CASE("the header below a title is the same however its file grows") {
    const lines rows{"",      "",      "a",       "a;b",   "c;1",   "1;2",
                     "a,b,c", "d;e;f", "x;1,5;2", "x,1,2", "\"a;b", "c\";1"};
    for (unsigned seed = 0; seed < joinery_test::share_of(600U); ++seed) {
        std::mt19937 random(seed);
        std::string text;
        for (auto count = random() % 8; count > 0; --count)
            text += rows[random() % rows.size()] + "\n";
        INFO("seed ", seed, ": ", text);
        check_growth(text, {.quoting = seed % 3 != 0}, seed % 2 == 0);
    }
}

TEST_CASE("the rows below tell a title with separators from the header") {
    const std::string table = "site;at;ms\na;2026-04-03 00:00:10;1,5\n";
    const lines clean{"a 10 1.500000"};
    for (const char* title : {"Sales, April, all shops\n\n", "Sales, April, all, net\n",
                              "Sales, April, 2026\n", "Sales;April;all shops\n\n",
                              "From;01.04.2026;to;03.04.2026\n\n", "Sales, April\nby Ann\n"}) {
        INFO(std::string(title));
        CHECK(csv_of(title + table, {}, &visit) == clean);
        const saved file(title + table);
        extras::csv growing(file.growing());
        CHECK(drain(growing, &visit) == clean);
    }
    const std::string pairs = "Account;Main\nFrom;01.04.2026\n";
    for (const std::string& title :
         lines{pairs, pairs + "\n", pairs + "Sum;1,5\nNote\n", "Account;Main;\nSum;3;\n;;\n"})
        CHECK_MESSAGE(csv_of(title + table, {}, &visit) == clean, title);
    CHECK(csv_of("a;b\nx;1\n\ny;n/a\nz;2\n\na;b\nw;3\n").size() == 4);
    CHECK(csv_of("a;b\n1;2\n\n" + table).at(0) == "a=1|b=2");

    // In a file that grows, the second line could be the first record of two columns.
    const saved file(pairs + "\n" + table);
    extras::csv growing(file.growing());
    CHECK(drain(growing).size() == 3);
    check_parts({growing.poll_warning(0).value_or("")}, {"line 4 looks like a header"});
}

TEST_CASE("no CSV file has both 12,5 and 1.234 read as fractions") {
    check_parts(csv_of("a\tms\nx\t999\nx\t12,5\nx\t1.234\n", {}, &ms_of),
                {"999", "12.5", "!.decimal"});
    for (const char* text : {"a|ms\n0.5|1.234\nx|12,5\n", "a,ms\nx,1.234\nx,\"12,5\"\n"}) {
        check_parts(csv_of(text, {}, &ms_of), {"1.234", "!.decimal"});
        check_parts(csv_of(text, {.decimal = stream::decimal_mark::comma}, &ms_of),
                    {"1234", "12.5"});
    }
}

TEST_CASE("a date or a position in another column does not make 1.500 a fraction") {
    const auto csv = extras::detail::csv_format({});
    for (const std::string other : {"1.1", "14.05", "03.04"}) {
        const std::string row = other + ";1.500";
        const std::string text = "pos;ms\n" + row + "\nx;2.5\n";
        check_parts(csv_of(text, {}, &ms_of), {"!.decimal", "2.5"});
        check_parts(csv_of("pos;ms\nx;7\n" + row, {}, &ms_of), {"7", "!.decimal"});
        check_parts(csv_of(text, {.decimal = stream::decimal_mark::point}, &ms_of), {"1.5", "2.5"});
        extras::csv messages(topic{{row}}, {.columns = {"pos", "ms"}, .separator = ';'});
        check_parts(drain(messages, &ms_of), {"!.decimal"});
        check_parts(with_warning(csv, text, stream::job_rules::v0_6, &ms_of), {"1.5", "2.5"});
    }
}

TEST_CASE("1.500 alone does not show that a file with tabs has decimal points") {
    const std::string text = "item\tms\ntea\t1.500\n";
    check_parts(csv_of(text, {}, &ms_of), {"!.decimal"});
    check_parts(with_warning(extras::detail::csv_format({}), text, stream::job_rules::v0_6, &ms_of),
                {"1.5", "set .decimal"});
}

TEST_CASE("quotes that join whole rows are reported") {
    check_parts(csv_of("a\tb\n\"red\t1\nhat\t2\n24\"\t3\n\"x\ny\"\t4\n\"x\" y\t5\n"),
                {"!.quoting", "a=x\ny|b=4", "!.quoting"});
}

TEST_CASE("a named request time beats a position, and a ratio is none") {
    const saved file(request("0.100 rt=0.250") + request("0.100 request_time=\"0.250\"") +
                     request("2.75 \"0.250\"") + request("1775225109.123 0.250") +
                     request("\"2.75\""));
    extras::access_log source(file.whole());
    CHECK(drain(source, &ms_of) ==
          lines{"250.000000", "250.000000", "250.000000", "250.000000", "none"});
}

TEST_CASE("quoting can be turned off, or on") {
    const std::string text = "\"a\tb\n\"red\t1\n\"a\tb\n24\"\t\"\"\n";
    CHECK(csv_of(text, {.quoting = false}) == lines{"\"a=\"red|b=1", "\"a=24\"|b=\"\""});
    CHECK(csv_of("a\tb\n\"x\t1\ny\"\t2\n", {.quoting = true}) == lines{"a=x\t1\ny|b=2"});
}

TEST_CASE("a doubtful guess has a warning with the option that ends it") {
    const auto check = [](const char* text, const char* part, const extras::csv_options& settled) {
        lines guessed = with_warning(extras::detail::csv_format({}), text);
        check_parts({guessed.back()}, {part});
        guessed.pop_back();
        CHECK(with_warning(extras::detail::csv_format(settled), text) == guessed);
    };
    check("By,Ann\na,b,c\n1,2,3\n", "above line 2", {.header_line = 2});
    check("a,b\nkg,m\n1,2\n", "line 2 looks like a header", {.header_line = 1});
    check("a;b,c\n1;2,5\n", ".separator", {.separator = ';'});
    check("a,a\n1,2\n", ".columns", {.columns = {"a", "a_2"}, .header_line = 1});
    check("a,b\n\"x,1\ny\",2\n", ".quoting", {.quoting = true});
    CHECK(with_warning(extras::detail::csv_format({}), "Title\n\na,b\nx,1.234\n").size() == 1);

    const auto access = extras::detail::access_log_format({}, "");
    for (const char* tail : {"0.250 0.100", "2.75", "\"shop.org\""})
        check_parts(with_warning(access, request(tail)), {"status=200", ".log_format"});
    CHECK(with_warning(access, request("\"::1\" 0.250") + request("7 rt=0.250")).size() == 2);

    for (const char* object : {R"({"a":1,"a":2})", R"({"a":"12,5"})"}) {
        extras::json_lines objects(topic{{object, object}});
        CHECK(drain(objects).size() == 2);
        check_parts({objects.poll_warning(0).value_or("")}, {"member \"a\""});
        CHECK(!objects.poll_warning(0));
    }
}

TEST_CASE("a job of 0.3 reads the values of 0.3, with a warning") {
    constexpr auto old = stream::job_rules::v0_3;
    const auto csv = extras::detail::csv_format({});
    check_parts(with_warning(csv, "a\tms\nx\t9\nx\t12,5\n" + std::string(40, 'x') + "\t1.234\n",
                             old, &ms_of),
                {"9.0", "12.5", "1.234", ".decimal"});
    check_parts(with_warning(csv, "a\tb\n\"x\t1\ny\"\t2\n", old), {"b=2", ".quoting"});
    check_parts(with_warning(csv, "By;Ann\nSum;3\na;b;c\n1;2;3\n", old),
                {"By=Sum", "!3 fields", "!3 fields", "line 3"});

    extras::access_log source(topic{{request("0.100 rt=0.250"), request("\"2.75\"")}});
    source.set_rules(0, old);
    CHECK(drain(source, &ms_of) == lines{"100.000000", "2750.000000"});
    check_parts({source.poll_warning(0).value_or("")}, {"began under 0.3"});
}

TEST_CASE("a log_format of nginx or Apache names each field") {
    const std::string time = "03/Apr/2026:16:05:09 +0200";
    CHECK(access_of("::1 " + time + R"( https://b.org/a?x=1 0.1, 0.2 : 0.3 "2.75" 0.250s)",
                    {.log_format = "$remote_addr $time_local $scheme://$host$request_uri "
                                   R"($upstream_response_time "$gzip_ratio" ${request_time}s)"}) ==
          lines{"client=::1|time=" + time +
                "|scheme=https|site=b.org|path=/a|query=x=1|"
                "upstream_response_time=0.1, 0.2 : 0.3|gzip_ratio=2.75|ms=250"});
    CHECK(
        access_of("h John Doe [" + time + R"(] "GET /a HTTP/1.1" 304 - "x\" \\" 7 0/1234 5%)",
                  {.log_format =
                       R"(%h %u %t \"%r\" %>s %b "%!200{User-agent}i" %{X-Id}i %T/%D %{r}n%%)"}) ==
        lines{"client=h|user=John Doe|time=" + time +
              "|method=GET|path=/a|query=|protocol=HTTP/1.1|"
              R"(request=GET /a HTTP/1.1|status=304|bytes=0|)"
              R"(agent=x\" \\|http_x_id=7|%T=0|ms=1.234|%{r}n=5)"});
    CHECK(access_of("GET /a b?c HTTP/1.0", {.log_format = "%m %U%q %H"}) ==
          lines{"method=GET|path=/a b|query=c|protocol=HTTP/1.0"});
    CHECK(access_of("\t200\t\n", {.log_format = R"(%q\t%s\t$note)"}) ==
          lines{"query=|status=200|note="});
    check_parts(
        access_of("<200 ->\n200 1>\n<ok 1>\n<200 x>\n<200 1\n<200 1> 2\n",
                  {.log_format = "<%s %D>"}),
        {"status=200", "!has <", "!`ok 1>` where .log_format has %s", "!%D", "!%D>", "!its end"});
    for (const char* format :
         {"combined", "$a$b", "${a", "%{a", "%s %", "%{%F}t", "log_format m '$a';"})
        CHECK_THROWS_AS(extras::access_log(topic{}, {.log_format = format}), std::invalid_argument);

    const saved file("1775225109.000\n");
    extras::access_log source(file.whole(), {.log_format = "$msec"});
    CHECK(source.poll_message(0).value().timestamp == stream::parse_time(time));
}

TEST_CASE("a line of nginx or Apache is split by what each variable can hold") {
    for (const auto& [format, line, fields] : extras_test::server_lines) {
        const auto make = extras::detail::access_log_format({}, format);
        check_parts({with_warning(make, std::string(line) + "\n").at(0)}, {std::string(fields)});
    }
    for (const std::string client : {"2001:db8::7", "2001:db8::7:1", "1:2:3:4:5:6:7:8", "fe80::",
                                     "::ffff:192.0.2.1", "fe80::1%eth0", "unix:", "db01"}) {
        check_parts(access_of(client + ":80 200\n", {.log_format = "%h:%p %s"}),
                    {"client=" + client + "|port=80|"});
    }
    CHECK(access_of("2001:db8::7:x\n", {.log_format = "$remote_addr:$id"}) ==
          lines{"client=2001:db8::7|id=x"});
    CHECK(access_of("GET /a HTTP/1.1 my agent\n", {.log_format = "%r %{User-Agent}i"})
              .at(0)
              .ends_with("request=GET /a HTTP/1.1|agent=my agent"));
    CHECK(access_of("/a - b HTTP/1.1 c d\n/a - c\n", {.log_format = "$uri $server_protocol $id"}) ==
          lines{"path=/a - b|protocol=HTTP/1.1|id=c d", "path=/a|protocol=-|id=c"});
    CHECK(access_of("7 x\n", {.log_format = "%^FB %{Sum}^ti"}) == lines{"%^FB=7|%{Sum}^ti=x"});
}

TEST_CASE("a line that no split fits is bad, however many splits it has") {
    const auto with_port = extras::detail::access_log_format({}, "%a:%p %s");
    check_parts(with_warning(with_port, "::1:http 200\n", stream::job_rules::v0_5), {"!%p"});
    check_parts(with_warning(with_port, "::1:http 200\n"), {"port=:1:http", "%p"});
    check_parts(access_of("- more 200\n", {.log_format = "%u %s"}), {"!%s"});
    check_parts(access_of("ann a b 200\n", {.log_format = "%u $id %s"}), {"!%s"});
    const std::string start = "ann [03/Apr/2026:16:05:09 +0200] \"GET /\" 20";
    check_parts(access_of(start + start + "0\n", {.log_format = R"(%u %t "%r" %s)"}), {"!%"});
    std::string spaces;
    for (int i = 0; i < 100'000; ++i) spaces += "/ ";
    check_parts(access_of(spaces + "x\n", {.log_format = "%U %f %u %{a}i %s"}), {"!%s"});
}

TEST_CASE("the search for a split does not pass over the rest of a long line for each try") {
    std::string dashes = "ann";
    for (int i = 0; i < 400'000; ++i) dashes += " -";
    const std::string blanks = dashes.substr(0, 10'000) + " x" + std::string(800'000, ' ');
    const auto start = std::chrono::steady_clock::now();
    check_parts(access_of(dashes + '\n', {.log_format = "%u %r %s %b"}), {"!%s"});
    check_parts(access_of(blanks + '\n', {.log_format = "%u %s"}), {"!%s"});
    CHECK(std::chrono::steady_clock::now() - start < std::chrono::seconds(20));
}

TEST_CASE("a log_format that leaves a doubt has a warning") {
    const auto read = [](const char* format, const char* line) {
        return with_warning(extras::detail::access_log_format({}, format), line);
    };
    check_parts(read("$uri $status $http_user_agent", "/ 200 curl\n"),
                {"agent=curl", "$uri and $http_user_agent"});
    check_parts(read("%s %Z", "200 x\n"), {"%Z=x", "is no directive"});
    CHECK(read(R"($uri $status "$http_user_agent")", "/ 200 \"curl\"\n").size() == 1);
    CHECK(read("$uri $server_protocol $id", "/ HTTP/2.0 x\n").size() == 1);
}

TEST_CASE("a request time with its unit beats a position") {
    const auto make = extras::detail::access_log_format(0, "");
    const auto read = [&](const std::string& tail) {
        return with_warning(make, request(tail), stream::job_rules::v0_5, &ms_of);
    };
    CHECK(read(R"(262 "-" "-" 2ms)") == lines{"2.000000"}); // Traefik
    for (const char* tail :
         {"1.5s 7", "7 1500000us", "1500000\xC2\xB5s", "1500000000ns", "\"1500ms\"", "9ms rt=1.5s"})
        CHECK_MESSAGE(read(tail) == lines{"1500.000000"}, tail);
    CHECK(read("7 https") == lines{"7.000000"});
    check_parts(read("2ms 3ms"), {"2.0", "several numbers"});
    CHECK(access_of("2ms\n", {.log_format = "$request_time"}) == lines{"ms=2"});
}

const std::string iis_head = "#Software: Web Server\r\n#Version: 1.0\r\n"
                             "#Date: 2026-04-03 14:00:00\r\n#Fields: c-ip sc-status \r\n";

TEST_CASE("a line #Fields names the columns of IIS, CloudFront and Zeek") {
    const std::string restarted = iis_head + "::1 200\r\n" + iis_head + "::2 404\r\n";
    CHECK(csv_of(restarted) == lines{"c-ip=::1|sc-status=200", "c-ip=::2|sc-status=404"});
    CHECK(csv_of(restarted, {.columns = {"a", "b"}, .separator = ' ', .header_line = 4}) ==
          lines{"a=::1|b=200", "a=::2|b=404"});
    CHECK(csv_of(iis_head).empty());
    CHECK(with_warning(extras::detail::csv_format({}),
                       "#Version: 1.0\n#Fields: edge ms\nFRA 2\t1\nFRA\t1.234\n",
                       stream::job_rules::v0_5, &ms_of) == lines{"1.000000", "1.234000"});
    CHECK(csv_of("#separator \\x09\n#path\thttp\n#fields\tts\tagent\n#types\ttime\tstring\n"
                 "1.5\t\"a b\n2.5\tc\"\n#close\t2026-04-03-15-00-00\n") ==
          lines{"ts=1.5|agent=\"a b", "ts=2.5|agent=c\""});
    CHECK(csv_of("#Fields: a,b\n\"x,y\",2\n") == lines{"a=x,y|b=2"});
    check_parts(csv_of(iis_head + "::1 200\n#Fields: sc-status c-ip\n"),
                {"c-ip=::1", "!other columns than line 4"});
}

TEST_CASE("comment lines are no records, and a bad one names the option") {
    std::string text = "# made by, the till\nitem,n\n# \"open\ntea,none\n";
    lines right{"item=tea|n=none"};
    for (int i = 0; i < 20; ++i) {
        text += "milk,2\n#off,3\n\"#1\",\"a\n#b\"\n";
        right.insert(right.end(), {"item=milk|n=2", "item=#1|n=a\n#b"});
    }
    CHECK(csv_of(text, {.comment = '#'}) == right);
    CHECK(csv_of("#a,b\n1,2\n#c\n", {.header_line = 1, .comment = '#'}) == lines{"#a=1|b=2"});
    check_parts(csv_of("a,b\n#f00,1\n# restarted\n"), {"a=#f00", "!.comment = '#'"});
    extras::csv rows(topic{{"; note", "1,2"}}, {.columns = {"a", "b"}, .comment = ';'});
    CHECK(drain(rows) == lines{"a=1|b=2|trace=7"});
    CHECK_THROWS_AS(csv_of("", {.comment = '"'}), std::invalid_argument);
}

TEST_CASE("a backslash can escape a quote, and a bad row names the option") {
    const std::string rows = R"("tea \"black\"",1
"pipe, 5\"",\N
"C:\dir\\",3
"a\
b ""c""",4
)";
    const lines right{R"(a=tea "black"|b=1)", R"(a=pipe, 5"|b=\N)", R"(a=C:\dir\|b=3)",
                      "a=a\nb \"c\"|b=4"};
    lines twice = right;
    twice.insert(twice.end(), right.begin(), right.end());
    CHECK(csv_of("a,b\n" + rows + rows, {.escape = '\\'}) == twice);
    check_parts({csv_of("a,b\n" + rows).at(0)}, {R"(!.escape = '\\')"});
    CHECK_THROWS_AS(csv_of("", {.quoting = false, .escape = '\\'}), std::invalid_argument);
}

TEST_CASE("CSV with comments and escapes gives the same records however its file grows") {
    const lines pieces{
        ",",    " ", "\t", "\n", "\n",    "\r\n",           "\"",           "\\",
        "\\\"", "a", "1",  "#",  "a,b\n", "#Fields: a b\n", "#fields\ta\t", "#Date: 1\n"};
    for (unsigned seed = 0; seed < joinery_test::share_of(1500U); ++seed) {
        std::mt19937 random(seed);
        std::string text = seed % 3 == 0 ? pieces[pieces.size() - 1 - random() % 3] : "";
        for (auto count = random() % 20; count > 0; --count)
            text += pieces[random() % pieces.size()];
        INFO("seed ", seed, ": ", text);
        check_growth(text, {.header_line = seed % 7 == 0 ? 2U : 0U,
                            .comment = seed % 2 == 0 ? '#' : '\0',
                            .escape = seed % 5 < 3 ? '\\' : '\0'});
    }
}

TEST_CASE("a JSON member that is no finite number or no whole text spoils no other") {
    for (const std::string word : {"NaN", "Infinity", "-Infinity", "-nan", "1e999", "-"}) {
        extras::json_lines source(topic{{R"({"ms":)" + word + R"(,"id":2})"}});
        source.set_rules(0, stream::job_rules::v0_5);
        const auto record = source.poll_message(0).value();
        REQUIRE_MESSAGE(record.problem.empty(), word);
        CHECK((record.text("ms") == word && record.number("id").integer() == 2));
        CHECK_THROWS_AS(record.number("ms").real(), stream::bad_field);
    }
    const std::string lost = "\xEF\xBF\xBD";
    CHECK(json_of(R"({"a":"cut \ud83d","\uDE00":"\ud83d\ud83d\ude00\ud83d\u0041\\ud83d"})") ==
          lines{"a=cut " + lost + "|" + lost + "=" + lost + "😀" + lost + R"(A\ud83d)"});
    CHECK(json_of("{\"a\":\t\"\\x22\\\"\t\",\"status\":000,\"b\":[NaN]}") ==
          lines{"a=\\x22\"\t|status=000|b.0=NaN"});
}

TEST_CASE("a JSON string with an unknown escape is bad, except in a job with older rules") {
    const lines objects{R"({"a":"C:\Users\new"})", R"({"a":"\u12"})", R"({"a":"\xylo"})",
                        R"({"a":"C:\\Users \x5C"})"};
    extras::json_lines source(topic{objects});
    check_parts(drain(source),
                {R"(!escape \U)", R"(!escape \u)", R"(!escape \x)", R"(a=C:\Users \x5C)"});

    extras::json_lines older(topic{objects});
    older.set_rules(0, stream::job_rules::v0_6);
    check_parts(drain(older), {"a=C:\\Users\new", R"(a=\u12)", R"(a=\xylo)", R"(a=C:\Users \x5C)"});
}

TEST_CASE("a format that no job has given rules reads a message as it reads a line of a file") {
    const std::string line = request(R"(7 "shop@file" "http://10.0.0.2:80" 3ms)");
    extras::access_log messages(topic{{line}});
    const auto record = messages.poll_message(0).value();
    CHECK((record.has("router") && !record.has("forwarded")));
    CHECK(shown(record) == access_of(line).at(0) + "|trace=7");
}

TEST_CASE("a job of 0.4 reads the values and the problems of 0.4") {
    constexpr auto old = stream::job_rules::v0_4;
    const auto access = [&](const char* format, const std::string& line) {
        return with_warning(extras::detail::access_log_format(0, format), line, old);
    };
    check_parts(access("%a:%p", "2001:db8::7:80\n"), {"client=2001|port=db8::7:80", "before 0.5"});
    check_parts(access("$uri $server_protocol", "/a b HTTP/1.0\n"),
                {"path=/a|protocol=b HTTP/1.0", "before 0.5"});
    check_parts(access("$remote_user $status", "a b 200\n"), {"!$status"});
    check_parts(access("$request_time", "2ms\n"), {"!$request_time"});
    check_parts(access("", request("262 \"2ms\"")), {"forwarded=2ms|ms=262", "began under 0.4"});

    const auto csv = extras::detail::csv_format({});
    CHECK(with_warning(csv, "#Fields: a,b\n1,2\n#c\n\"\\\"x\",2\n", old) ==
          lines{"#Fields: a=1|b=2",
                "!the row has 1 field, but the header in line 1 has 2 (#Fields: a, b); is "
                ".separator right?",
                "!field 1 continues behind its closing quote; a quote within quotes is doubled; if "
                "quotes are plain text, set .quoting = false"});

    extras::json_lines objects(topic{{R"({"a":NaN})", R"({"a":01})", R"({"a":"\ud83d"})"}});
    objects.set_rules(0, old);
    check_parts(drain(objects), {"!member \"a\" is NaN", "!number", "!string"});
}

TEST_CASE("the options of an access log can be constexpr") {
    constexpr extras::access_log_options options{.log_format = "$status"};
    CHECK(access_of("200\n", options) == lines{"status=200"});
}

TEST_CASE("JSON members are fields, with numbers as they are written") {
    CHECK(
        json_of(
            "\xEF\xBB\xBF{\"a\": 1.10 ,\"b\":{\"c\":[true,{\"d\":\"\\u00e4\\n\"}],\"e\":null}}\r\n"
            "\n \n{\"id\":123456789012345678901234567890,\"\\\"\":\"\",\"x\":[],\"y\":{}} ") ==
        lines{"a=1.10|b.c.0=true|b.c.1.d=ä\n", "id=123456789012345678901234567890|\"="});
    std::string wide = "{\"" + std::string(5000, 'k') + "\":[";
    for (int i = 0; i < 1000; ++i) wide += "1,";
    check_parts(
        json_of("[{\"a\":1}]\n{\"a\":1},\n{\"a\":1\n// remark\n{\"a\":1}{\"a\":2}\n"
                "{\"a\":1,}\n{\"a\":tru}\n{\"a\":1x}\n{\"a\":{\"b\":1}\n{\"a\":\"\x01\"}\n"
                "{\"a\":" +
                std::string(70, '[') + std::string(70, ']') + "}\n" + wide + "1]}\n{\"a\":2}\n"),
        {"!array", "!comma", "!does not end", "!does not begin", "!more text", "!invalid",
         "!member \"a\" is tru", "!number", "!invalid", "!string", "!64 deep", "!too long", "a=2"});
}

TEST_CASE("the formats of nginx and Apache") {
    const std::string time = " [03/Apr/2026:16:05:09 +0200] ";
    const std::string common = "::1 - -" + time + "\"GET / HTTP/1.1\" 304 -";
    const std::string combined = common + " \"-\" \"curl\"";
    CHECK(
        access_of("b.org:443 10.0.0.1 - ann" + time +
                  R"("POST /a b?x=1 HTTP/2.0" 200 12 "http://r/" "x \"y\" \\" "1.2.3.4" 0.012)") ==
        lines{"site=b.org|port=443|client=10.0.0.1|user=ann|time=03/Apr/2026:16:05:09 +0200|"
              "method=POST|path=/a b|query=x=1|protocol=HTTP/2.0|request=POST /a b?x=1 HTTP/2.0|"
              R"(status=200|bytes=12|referer=http://r/|agent=x \"y\" \\|forwarded=1.2.3.4|ms=12)"});
    check_parts(access_of(common + " \r\n\n" + combined + " 512 1.500 0.004\n" + combined +
                          " rt=0.00025\n" + common + " 1234\n" + "h - John [x] Doe" + time +
                          "\"\\x16\\x03 y\" 400 0\n" + "b.org h - -" + time + "\"\" 400 0\n"),
                {"status=304|bytes=0", "agent=curl|ms=1500", "ms=0.25", "set .request_time",
                 "client=h|user=John [x] Doe|time=03/Apr/2026:16:05:09 +0200|method=|path=|",
                 "site=b.org|client=h|user=-"});
    check_parts(access_of(combined + " 1234\n" + common + " 7\n",
                          {.request_time = extras::request_time_unit::microseconds}),
                {"ms=1.234", "ms=0.007"});
    check_parts(access_of("2026/04/03 [error] 1#1: x\nh" + time + "\"GET /\" 200 1\n" +
                          "Apr 3 14:05:09 web nginx: " + common +
                          "\nh - - [soon] \"GET /\" 200 1\n" + "h - -" + time + "\"GET /\n" +
                          "h - -" + time + "\"GET /\" ok 1\n" + "h - -" + time + "\"GET /\" 200\n" +
                          common + " \"-\" \"cu\n" + combined + " " + common + "\n"),
                {"!is missing", "!client", "!client", "!\"soon\" is not a time", "!quotes",
                 "!no status", "!no size", "!not closed", "!second request"});
    const saved file(common);
    extras::access_log source(file.whole());
    const auto record = source.poll_message(0);
    REQUIRE(record);
    CHECK(record->timestamp == stream::parse_time("2026-04-03T14:05:09Z"));
}

TEST_CASE("a plain CSV row is read in one pass, with the same result") {
    const lines fields{"",     "a",        "A ",  "b",
                       " 1\t", "1,5",      "2.5", "\"x\"",
                       "x\"",  "\xC3\xA4", "\r",  "a field that is longer than one block of text"};
    const lines ends{"\n", "\n", "\n", "\r\n", "\r"};
    for (unsigned seed = 0; seed < joinery_test::share_of(2000U); ++seed) {
        std::mt19937 random(seed);
        const char separator = ",;\t "[seed % 4];
        std::string text = std::string("a") + separator + "b\n";
        for (int row = 0; row < 30; ++row) {
            for (auto more = random() % 8 == 0 ? random() % 3 : 1; more > 0; --more)
                text += fields[random() % fields.size()] + separator;
            text += fields[random() % fields.size()] + ends[random() % ends.size()];
        }
        extras::detail::csv_framing format(
            {.separator = separator, .header_line = 1, .time = stream::time_format::day_first});
        INFO("seed ", seed, ": ", text);
        REQUIRE(extras_test::read_growing(format, text, text.size() + 1).at(0).first != 0);
    }
}

TEST_CASE("a row that needs care gets it among plain ones") {
    const std::string plain = "1,2\n";
    const std::vector<std::pair<std::string, std::string>> rows{
        {"\xEF\xBB\xBF"
         "3,4\n",
         "a=3|b=4"},
        {"\xE4,5\n", "!" + std::string(extras::detail::not_decoded)},
        {"6," + std::string(60, 'x') + "\n", "!a record of more than 50 bytes"}};
    std::string text = "a,b\n";
    lines right;
    for (const auto& [row, result] : rows) {
        for (int i = 0; i < 20; ++i) text += plain, right.push_back("a=1|b=2");
        text += row, right.push_back(result);
    }
    for (int i = 0; i < 20; ++i) text += plain, right.push_back("a=1|b=2");
    const saved file(text);
    extras::csv source(file.growing(50));
    CHECK(drain(source, [&](const stream::message& r) {
              if (r.offset == 2) CHECK(source.place(0, 2).ends_with("byte 12"));
              if (r.offset == 2) CHECK(r.bookmark.end == 16);
              return shown(r);
          }) == right);
}

TEST_CASE("a format over single messages keeps their offsets, keys, times and headers") {
    extras::csv rows(topic{{"1,\"x\ny\"\n", "", "a,b", "1;2", "1,2\n3,4", "lost", "5,6"}},
                     {.columns = {"a", "b"}});
    check_parts(drain(rows),
                {"a=1|b=x\ny|trace=7", "!.separator", "!one row", "!unreadable", "a=5"});
    CHECK(rows.caught_up(0));
    rows.seek(0, 1);
    CHECK((!rows.caught_up(0) && rows.poll_message(0)->offset == 3 && rows.place(0, 3) == "3"));
    CHECK_THROWS_AS(extras::csv(topic{}), std::invalid_argument);

    topic kept{{"\n{\n \"at\": 70\n}\n", "{\"a\":\"\xFF\"}"}};
    extras::json_lines objects(kept, {.time = stream::time_format::unix_seconds});
    const auto record = objects.poll_message(0);
    REQUIRE(record);
    CHECK((record->key == "key" && record->timestamp == stream::timestamp() && kept.at == 1));
    CHECK(record->time("at") == stream::timestamp(std::chrono::seconds(70)));
    check_parts(drain(objects), {"!UTF-8"});
}

} // namespace formats_test
