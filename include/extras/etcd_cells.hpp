// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../coordination/cell.hpp"
#include "../coordination/fence.hpp"
#include "detail/http_client.hpp"

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <cstdlib>
#include <optional>
#include <stdexcept>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace joinery::extras {

/// Keys of etcd, 3.4 or newer, as cells. It needs no library: it speaks JSON over HTTP, without
/// TLS.
///
/// State      a connection for calls and one for a watch.
/// Value      a cell's version is the revision that wrote the key.
/// Invariant  all calls go through the cluster's majority. A call that a member does not answer is
///            followed by one to the next member.
/// Cost       one round trip for each call.
/// One thread at a time may use an object.
class etcd_cells {
public:
    static constexpr bool versions_rise = true;

    /// The members' client addresses, as 10.0.0.1:2379. Throws std::invalid_argument without any.
    explicit etcd_cells(std::vector<std::string> members) : members_(std::move(members)) {
        if (members_.empty()) throw std::invalid_argument("etcd needs an address");
        calls_.emplace(members_.front());
    }

    coordination::answer read(const std::string& name, coordination::duration within) {
        const auto got = call("range", '{' + key(name) + "}", clock::now() + within);
        if (!got) return {coordination::outcome::unavailable};
        read_at_ = number(*got, "revision");
        return cell_in(*got, coordination::outcome::done);
    }

    coordination::answer compare_and_set(const std::string& name, std::uint64_t version,
                                         const std::string& value, coordination::duration within) {
        const auto got = call("txn",
                              '{' + is_at(name, version) + ",\"success\":[" + put(name, value) +
                                  "],\"failure\":[{\"request_range\":{" + key(name) + "}}]}",
                              clock::now() + within);
        if (!got)
            return {was_sent_ ? coordination::outcome::unknown
                              : coordination::outcome::unavailable};
        if (succeeded(*got)) return {coordination::outcome::done, number(*got, "revision"), value};
        return cell_in(*got, coordination::outcome::refused);
    }

    coordination::answer watch(const std::string& name, std::uint64_t version,
                               coordination::duration within) {
        const auto end = clock::now() + within;
        // A member that has lost the others is silent, so a stream is not trusted for long.
        const bool is_old = clock::now() > watched_since_ + std::chrono::seconds(5);
        if (watched_ != name || watched_version_ > version || is_old) stream_.reset();
        for (;;) {
            if (!stream_ || !stream_->is_open()) {
                auto found = read(name, (std::max)(end - clock::now(), shortest));
                if (found.what != coordination::outcome::done || found.version > version)
                    return found;
                if (!open_stream(name, version, (std::max)(end, clock::now() + shortest)))
                    return {coordination::outcome::unavailable};
            }
            const std::string told = stream_->next_part(end);
            const auto last = told.rfind("\"kv\":{");
            if (last != std::string::npos) {
                auto found = cell_in(told.substr(last), coordination::outcome::done);
                watched_version_ = found.version;
                if (found.version > version) return found;
            } else if (told.find("\"canceled\"") != std::string::npos) {
                stream_.reset();
            }
            if (clock::now() >= end) return {coordination::outcome::unchanged, version};
        }
    }

    /// Writes a key if the fence is that of a holder.
    coordination::answer write(const coordination::fence& shown, const std::string& name,
                               const std::string& value,
                               coordination::duration within = std::chrono::seconds(10)) {
        using coordination::outcome;
        coordination::check_target(shown, name);
        // Somebody may renew a claim meanwhile, which changes the cell but not who holds.
        for (const auto end = clock::now() + within; clock::now() < end;) {
            const auto its = read(shown.name, end - clock::now());
            if (its.what != outcome::done) return {outcome::unavailable};
            const auto after = coordination::admit(its.value, shown);
            if (!after) return {outcome::refused};
            std::string writes = put(name, value);
            if (*after != its.value) writes += ',' + put(shown.name, *after);
            const auto got =
                call("txn", '{' + is_at(shown.name, its.version) + ",\"success\":[" + writes + "]}",
                     end);
            if (!got) return {was_sent_ ? outcome::unknown : outcome::unavailable};
            if (succeeded(*got)) return {outcome::done, number(*got, "revision"), value};
        }
        return {outcome::unavailable};
    }

private:
    using clock = std::chrono::steady_clock;
    static constexpr coordination::duration shortest = std::chrono::milliseconds(200);

    /// The body of the answer, if it is one.
    std::optional<std::string> call(const std::string& what, const std::string& body,
                                    clock::time_point end) {
        auto got = calls_->post("/v3/kv/" + what, body, end);
        was_sent_ = got.is_sent;
        if (got.status == 200) return std::move(got.body);
        use_next_member();
        return std::nullopt;
    }
    void use_next_member() {
        at_ = (at_ + 1) % members_.size();
        calls_.emplace(members_[at_]);
        stream_.reset();
    }
    bool open_stream(const std::string& name, std::uint64_t version, clock::time_point end) {
        stream_.emplace(members_[at_]);
        watched_ = name;
        watched_version_ = version;
        watched_since_ = clock::now();
        const auto begun =
            stream_->begin("/v3/watch",
                           "{\"create_request\":{" + key(name) + ",\"start_revision\":\"" +
                               std::to_string(read_at_ + 1) + "\"}}",
                           end);
        if (begun.status == 200) return true;
        use_next_member();
        return false;
    }

    // Numbers of 64 bits are strings, names and values are base64, and what is zero is left out.
    static std::string key(const std::string& name) { return "\"key\":\"" + encode(name) + "\""; }
    static std::string put(const std::string& name, const std::string& value) {
        return "{\"request_put\":{" + key(name) + ",\"value\":\"" + encode(value) + "\"}}";
    }
    static std::string is_at(const std::string& name, std::uint64_t version) {
        return "\"compare\":[{" + key(name) +
               ",\"target\":\"MOD\",\"result\":\"EQUAL\",\"mod_revision\":\"" +
               std::to_string(version) + "\"}]";
    }
    static std::string_view text(const std::string& in, const std::string& name) {
        const std::string mark = "\"" + name + "\":\"";
        const auto at = in.find(mark);
        if (at == std::string::npos) return {};
        const auto begin = at + mark.size();
        return std::string_view(in).substr(begin, in.find('"', begin) - begin);
    }
    static std::uint64_t number(const std::string& in, const std::string& name) {
        return std::strtoull(std::string(text(in, name)).c_str(), nullptr, 10);
    }
    static bool succeeded(const std::string& answer) {
        return answer.find("\"succeeded\":true") != std::string::npos;
    }
    static coordination::answer cell_in(const std::string& answer, coordination::outcome what) {
        return {what, number(answer, "mod_revision"), decode(text(answer, "value"))};
    }

    static constexpr std::string_view digits =
        "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/";
    static std::string encode(std::string_view bytes) {
        std::string made;
        for (std::size_t i = 0; i < bytes.size(); i += 3) {
            std::uint32_t three = 0;
            for (std::size_t j = 0; j < 3; ++j)
                three = three << 8U |
                        (i + j < bytes.size() ? static_cast<unsigned char>(bytes[i + j]) : 0U);
            for (std::size_t j = 0; j < 4; ++j)
                made += i + j > bytes.size() ? '=' : digits[three >> (18 - 6 * j) & 63U];
        }
        return made;
    }
    static std::string decode(std::string_view text) {
        std::string made;
        std::uint32_t bits = 0;
        int count = 0;
        for (const char each : text) {
            const auto digit = digits.find(each);
            if (digit == std::string_view::npos) break;
            bits = bits << 6U | static_cast<std::uint32_t>(digit);
            count += 6;
            if (count < 8) continue;
            count -= 8;
            made += static_cast<char>(bits >> static_cast<unsigned>(count) & 255U);
        }
        return made;
    }

    std::vector<std::string> members_;
    std::size_t at_ = 0;
    std::optional<detail::http_client> calls_, stream_;
    bool was_sent_ = false;
    std::uint64_t read_at_ = 0; ///< the revision of the last read
    std::string watched_;
    std::uint64_t watched_version_ = 0;
    clock::time_point watched_since_;
};

static_assert(coordination::cell<etcd_cells>);

} // namespace joinery::extras
