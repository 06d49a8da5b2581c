// SPDX-License-Identifier: Apache-2.0
// How the bytes of users' files become text, and the guesses that older rules keep.
#include <doctest/doctest.h>

#include "../support/joined.hpp"
#include "../support/whole_files.hpp"
#include "counting_job.hpp"
#include "log_follower.hpp"
#include "saved_text.hpp"

#include <extras/csv.hpp>
#include <extras/detail/system/descriptors.hpp>
#include <extras/files.hpp>
#include <extras/s3/detail/s3_settings.hpp>
#include <extras/zlib/logs.hpp>
#include <extras/zlib/text_files.hpp>
#include <testing/source_suite.hpp>

#include <chrono>
#include <stdexcept>
#include <string>
#include <string_view>
#include <vector>

namespace encodings_test {

namespace {

namespace extras = joinery::extras;
namespace stream = joinery::stream;
using namespace std::string_literals;
using doctest::Contains;
using extras_test::append;
using extras_test::gzip;
using extras_test::log_folder;
using extras_test::log_follower;
using extras_test::wide;
using extras_test::write_file;
using texts = std::vector<std::string>;

constexpr auto older_rules = stream::job_rules::v0_6;
const std::string bad = "!" + std::string(extras::detail::not_decoded);

extras::logs_options finished(std::string_view encoding = "UTF-8") {
    return {.complete = true, .encoding = encoding};
}
extras::logs_options growing(std::string_view encoding = "UTF-8") {
    return {
        .rescan = {}, .settle = std::chrono::hours(1), .forget_after = {}, .encoding = encoding};
}

/// A line that does not decode is `bad`.
texts rest(extras::text_files& from) {
    texts lines;
    while (!from.ended(0)) {
        try {
            if (const auto next = from.poll(0)) lines.emplace_back(next->bytes);
        } catch (const stream::unreadable_record& thrown) {
            CHECK(std::string_view(thrown.what()).contains(".encoding"));
            lines.push_back(bad);
            from.seek(0, thrown.offset() + 1);
        }
    }
    return lines;
}

void check_both_sources(const std::string& bytes, std::string_view encoding, const texts& right) {
    CAPTURE(encoding);
    for (const std::string& stored : {bytes, gzip(bytes)}) {
        const log_folder in;
        write_file(in / "a", stored);
        log_follower job = in.follow(finished(encoding));
        CHECK(job.rest() == right);
        CHECK(job.warnings().empty());
        CHECK(job.replays());
        extras::text_files files(in.path(), {.partitions = 1, .encoding = encoding});
        CHECK(rest(files) == right);
    }
}

struct sample {
    std::string_view encoding;
    std::string bytes;
    texts lines;
};

std::vector<sample> samples() {
    const std::u32string text = U"Łódź\r\n\U0001f600 \u0a0d\n";
    const texts lines{"Łódź", "\U0001f600 \u0a0d"};
    return {{"WINDOWS-1250", "\xa3\xf3\x64\x9f\r\nx\n", {"Łódź", "x"}},
            {"WINDOWS-1251", "\xcc\xe8\xf0\nx\n", {"Мир", "x"}},
            {"SHIFT_JIS", "\x83\x7c\x95\x5c\nx\n", {"ポ表", "x"}},
            {"ISO-2022-JP", "\x1b$B$\"$,\x1b(B\nx\n", {"あが", "x"}},
            {"UTF-16", wide(U"\ufeff" + text, 2, false), lines},
            {"UTF-16", wide(U"\ufeff" + text, 2, true), lines},
            {"UTF-16LE", wide(U"\ufeff" + text, 2, false), lines},
            {"UTF-16BE", wide(text, 2, true), lines},
            {"UTF-32LE", wide(text, 4, false), lines}};
}

} // namespace

TEST_CASE("a line that is not UTF-8 is bad, names the option, and spoils no other") {
    CHECK(bad.contains(".encoding"));
    check_both_sources("Zürich\n\xa3\xf3\x64\x9f\nlast\ncut\xc3", "UTF-8",
                       {"Zürich", bad, "last", bad});
    check_both_sources("\xcc\xe8\xf0\x81\nlast\n", "utf-8", {bad, "last"});

    const log_folder in;
    write_file(in / "a", "Z\xfcrich\n");
    extras::logs source = in.source(finished());
    CHECK(source.poll_message(0).value().bytes == "Z\xfcrich"); // for its dead letter
}

TEST_CASE("text in the named encoding becomes UTF-8") {
    for (const auto& [encoding, bytes, lines] : samples())
        check_both_sources(bytes, encoding, lines);
    check_both_sources("\x80\n" + std::string(100'000, '\x80'), "WINDOWS-1252", [] {
        std::string euros;
        for (int i = 0; i < 100'000; ++i) euros += "€";
        return texts{"€", euros};
    }());
}

TEST_CASE("a last letter without a line end is read, although an accent could follow it") {
    check_both_sources("one\ntwo", "WINDOWS-1258", {"one", "two"});
    check_both_sources("one", "WINDOWS-1258", {"one"});
}

TEST_CASE("bytes that the named encoding does not have spoil only their line") {
    check_both_sources("a\n\x81\x20\nb\n", "SHIFT_JIS", {"a", bad, "b"});
    check_both_sources(wide(U"a\n\xd800\n\xdc00x\nb\n", 2, false), "UTF-16LE",
                       {"a", bad, bad, "b"});
    check_both_sources(wide(U"a\n\x110000\nb\n", 4, true), "UTF-32BE", {"a", bad, "b"});
}

TEST_CASE("a log in another encoding may be written byte by byte, and replayed at any time") {
    for (const auto& [encoding, bytes, right] : samples()) {
        CAPTURE(encoding);
        const log_folder in;
        log_follower job = in.follow(growing(encoding));
        texts lines;
        for (const char byte : bytes) {
            append(in / "a", {byte});
            lines.append_range(job.rest());
            if (lines.size() == 1) job.checkpoint();
            CHECK(job.replays());
        }
        CHECK(lines == right);
    }
}

TEST_CASE("text files in another encoding are a source") {
    for (const sample& each : samples()) {
        const log_folder in;
        const std::string bytes = each.bytes + each.bytes + each.bytes;
        for (const char* name : {"a", "b", "c"}) write_file(in / name, bytes);
        write_file(in / "d", gzip(bytes));
        joinery::testing::source_suite suite([&] {
            return extras::text_files(in.path(), {.partitions = 13, .encoding = each.encoding});
        });
        CHECK(extras_test::joined(suite.run()).empty());
    }
}

TEST_CASE("a byte-order mark of another encoding is an error that names the option's value") {
    const std::vector<sample> others{
        {"UTF-8", wide(U"\ufeffa\n", 2, false), {R"(.encoding = "UTF-16LE")"}},
        {"UTF-8", wide(U"\ufeffa\n", 4, true), {R"(.encoding = "UTF-32BE")"}},
        {"UTF-16LE", wide(U"\ufeffa\n", 2, true), {R"(.encoding = "UTF-16BE")"}},
        {"WINDOWS-1250", "\ufeffa\n", {R"(.encoding = "UTF-8")"}}};
    for (const sample& each : others) {
        const char* const advice = each.lines[0].c_str();
        const log_folder in;
        write_file(in / "a", each.bytes);
        CHECK_THROWS_WITH_AS(in.follow(finished(each.encoding)).rest(), Contains(advice),
                             stream::source_failure);
        extras::text_files files(in.path(), {.partitions = 1, .encoding = each.encoding});
        CHECK_THROWS_WITH_AS(files.poll(0), Contains(advice), stream::source_failure);

        write_file(in / "a2", "other\n");
        log_follower job = in.follow(growing(each.encoding));
        if (each.encoding != "UTF-16LE") CHECK(job.rest() == texts{"other"});
        job.rest();
        CHECK(job.warns(advice));
        CHECK((job.source.is_unreachable(0) && !job.source.caught_up(0)));
    }
}

TEST_CASE("UTF-16 without a mark is not guessed") {
    const log_folder in;
    write_file(in / "a", wide(U"one\ntwo\n", 2, false));
    log_follower job = in.follow(finished());
    CHECK(job.rest().empty());
    CHECK(job.warns(".encoding"));
    extras::text_files files(in.path(), {.partitions = 1});
    CHECK_THROWS_WITH_AS(rest(files), Contains(".encoding"), stream::source_failure);
}

TEST_CASE("an encoding that cannot work is refused at once") {
    const log_folder in;
    CHECK_THROWS_WITH_AS(in.source(growing("KLINGON")), Contains("KLINGON"), std::invalid_argument);
    CHECK_THROWS_AS(extras::text_files(in.path(), {.encoding = "KLINGON"}), std::invalid_argument);
    CHECK_THROWS_AS(extras::files(in.path(), {.encoding = "UTF-16"}), std::invalid_argument);
}

TEST_CASE("CSV is converted before it is split, and a header that does not decode is named") {
    const log_folder in;
    write_file(in / "a", "\x95\x5c|n\n\x83\x7c|1\n"); // the second byte of ポ is a |
    extras::csv converted(in.source(finished("SHIFT_JIS")));
    CHECK(converted.poll_message(0).value().text("表") == "ポ");

    write_file(in / "a", "Gr\xf6\xdf,n\n1,2\n3,4\n");
    extras::csv raw(in.source(finished()));
    for (int row = 0; row < 2; ++row)
        CHECK(raw.poll_message(0).value().problem.contains(".encoding"));
}

TEST_CASE("a job with older rules still guesses, whatever the option says") {
    const std::vector<sample> guessed{{"UTF-8", "\xa3\xf3\x64\x9f\nZürich\n", {"£ódŸ", "Zürich"}},
                                      {"WINDOWS-1250", "\xa3\xf3\x64\x9f\n", {"£ódŸ"}},
                                      {"UTF-8", wide(U"one\ntwo\n", 2, false), {"one", "two"}},
                                      {"UTF-8", wide(U"\ufeffa\xd800\n", 2, true), {"a\ufffd"}}};
    for (const auto& [encoding, bytes, lines] : guessed) {
        const log_folder in;
        write_file(in / "a", bytes);
        log_follower job = in.follow(finished(encoding));
        job.source.resume(0, {0, {}, {}, older_rules});
        CHECK(job.rest() == lines);
        CHECK(job.replays()); // its bookmarks name the rules

        extras::text_files files(in.path(), {.partitions = 1, .encoding = encoding});
        files.set_rules(0, older_rules);
        CHECK(rest(files) == lines);
        CHECK(files.generation(0) ==
              extras::text_files(in.path(), {.partitions = 1}).generation(0));
    }

    const log_folder in;
    write_file(in / "a", "a,Gr\xf6\xdf\na,Gr\xf6\xdf\n1,\xe4\n");
    extras::csv rows(in.source(finished()));
    rows.resume(0, {0, {}, {}, older_rules});
    CHECK(rows.poll_message(0).value().text("Größ") == "ä");
}

TEST_CASE("a finite job stops at a line that does not decode, unless it is given older rules") {
    const log_folder in;
    write_file(in / "a", "Z\xfcrich\nBern\n");
    const auto run = [&](stream::job_rules rules, std::string_view encoding) {
        extras_test::counting_job job;
        job.rules = rules;
        return job.run(extras::text_files(in.path(), {.partitions = 1, .encoding = encoding}));
    };
    CHECK(run(stream::job_rules::v1_0, "UTF-8") == "0, stopped");
    CHECK(run(stream::job_rules::v1_0, "WINDOWS-1252") == "2, complete");
    CHECK(run(older_rules, "UTF-8") == "2, complete");
}

TEST_CASE("the bookmarks of a new job keep it on the newest rules") {
    const log_folder in;
    write_file(in / "a", "one\n");
    log_follower job = in.follow(growing());
    job.rest();
    job.checkpoint();
    REQUIRE(job.replays());
    append(in / "a", "\xe4\n");
    CHECK(job.rest() == texts{bad});
}

TEST_CASE("a job that gets the option goes on behind ASCII, and counts no file again") {
    const log_folder in;
    const auto with_option = [&](log_follower& before) {
        before.checkpoint();
        log_follower job{in.source(growing("WINDOWS-1250")), 0, before.base, before.read};
        REQUIRE(job.replays());
        return job;
    };
    write_file(in / "a", "one\ntwo\n\xa3\nlast\n");
    log_follower first = in.follow(growing());
    REQUIRE((first.next() && first.next()));
    CHECK(with_option(first).rest() == texts{"Ł", "last"});

    CHECK(first.rest() == texts{bad, "last"});
    log_follower second = with_option(first);
    for (int poll = 0; poll < 2; ++poll) {
        CHECK_THROWS_WITH_AS(second.rest(), Contains(".encoding"), stream::input_changed);
        second.checkpoint();
        CHECK(second.read == first.read);
    }
}

TEST_CASE("a byte-order mark is no part of a password or of credentials, and UTF-16 is named") {
    const log_folder in;
    const std::string file = in / "secret";
    const extras::s3_options options{.credentials_file = file};
    const auto access_key = [&] {
        return extras::detail::s3::settings(options).first_provider().keys.access_key;
    };
    write_file(file, "\ufeff[default]\r\naws_access_key_id = key\r\n");
    CHECK(extras::detail::first_line_of(file).value() == "[default]");
    CHECK(access_key() == "key");

    write_file(file, wide(U"\ufeff[default]\r\naws_access_key_id = key\r\n", 2, false));
    CHECK_FALSE(extras::detail::first_line_of(file).has_value());
    CHECK_THROWS_WITH(access_key(), Contains("UTF-16"));
}

TEST_CASE("credentials may have comments, quotes, capitals and CR line ends") {
    for (const char* text : {"[a]\nkey = x#y  # checked\n", "[a] ; mine\nkey = \"x#y\"\n",
                             "[a]\nKEY='x#y'\t; old\n", "[a]\rkey = x#y\r[b]\rkey = z\r"})
        CHECK_MESSAGE(extras::detail::s3::section_in(text, "a")["key"] == "x#y", text);
}

} // namespace encodings_test
