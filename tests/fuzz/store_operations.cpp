// SPDX-License-Identifier: Apache-2.0
// A traceparent header, the head and an entry of an audit log, and AWS's credentials.
#include <extras/s3/detail/s3_format.hpp>
#include <extras/s3/detail/s3_settings.hpp>
#include <extras/sodium/audit_log.hpp>
#include <extras/trace_scope.hpp>
#include <testing/memory_store.hpp>

#include "target.hpp"

#include <string>

namespace store_operations_target {

namespace {

namespace extras = joinery::extras;
namespace storage = joinery::storage;

std::string text_of(fuzz::view in) { return {reinterpret_cast<const char*>(in.data()), in.size()}; }

// The input changes a valid header.
void read_header(fuzz::view in) {
    std::string header = "00-4bf92f3577b34da6a3ce929d0e0e4736-00f067aa0ba902b7-01";
    header.resize(in.empty() ? 0 : in.size() % 8 + 52, '-');
    for (std::size_t i = 0; i + 1 < in.size(); i += 2)
        header[std::to_integer<std::size_t>(in[i]) % header.size()] = static_cast<char>(in[i + 1]);
    const extras::trace_scope scope(header);
    const auto& its = extras::trace_scope::current();
    if (!its) return;
    fuzz::require(header.substr(2, 51) == "-" + its->trace_id + "-" + its->span_id + "-" &&
                      (its->trace_id + its->span_id).find_first_not_of("0123456789abcdef") ==
                          std::string::npos,
                  "ids are hexadecimal");
}

// The input replaces the end of the head or of an entry.
void read_log(fuzz::source in) {
    joinery::testing::memory_store book;
    extras::audit_log log(book, {.secret = std::string(16, 's')});
    const auto append = [&] { return log("anna", {{extras::verb::put, "key"}}, true); };
    append();
    append();
    const char* const keys[] = {"audit/head", "audit/entry/1", "audit/entry/2"};
    const std::string key = keys[in.below(3)], before = *book.get(key).value;
    std::string after = before.substr(0, in.byte());
    after += text_of(in.all());
    book.put(key, after);
    const auto is_refused = [](auto call) {
        try {
            call();
        } catch (const storage::store_error& refused) {
            return refused.why == storage::store_error::cause::corrupt;
        }
        return false;
    };
    fuzz::bounded(after.size(), 32, "memory of a search", [&] {
        fuzz::require(is_refused([&] { log.search(); }) == (after != before), "a change is found");
    });
    is_refused(append);
    fuzz::require(is_refused([&] { log.search(); }) == (after != before), "and is not covered up");
}

void read_credentials(const std::string& text) {
    namespace s3 = extras::detail::s3;
    for (const char* begin : {"", "{\"Token\"", "{\"Token\":\""})
        fuzz::require(s3::json_member(begin + text, "Token").size() <= text.size(), "no growth");
    for (const auto& [name, value] : s3::section_in("[a]\n" + text, "a"))
        fuzz::require((name + value).find('\n') == std::string::npos, "a setting is one line");
    s3::utc_time(text);
    s3::utc_time("2030-01-" + text);
    s3::is_container_url("http://" + text);
}

} // namespace

void run(const std::uint8_t* data, std::size_t size) {
    const fuzz::view in = std::as_bytes(std::span(data, size));
    read_header(in);
    read_credentials(text_of(in));
    read_log(fuzz::source(in));
}

const fuzz::target target("store_operations", run);

} // namespace store_operations_target
