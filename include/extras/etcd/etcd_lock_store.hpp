// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../coordination/cell.hpp"
#include "../../coordination/fence.hpp"
#include "detail/etcd_json.hpp"
#include "detail/etcd_session.hpp"

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

namespace joinery::extras {

/// Keys of etcd, 3.4 or newer, as cells. It speaks JSON over HTTP and links no library; TLS comes
/// with curl_transport.hpp.
///
/// State      a connection for calls and one for a watch.
/// Value      a cell's version is the revision that wrote the key. That of a missing key is the
///            cluster's revision, so that versions go on rising after a key is deleted.
/// Invariant  all calls go through the cluster's majority. A call that a member does not answer is
///            followed by one to the next member.
/// Cost       one round trip for each call; three to create a key that was not just read.
/// Calls throw etcd_error if no retry can help. One thread at a time may use an object.
class etcd_lock_store {
public:
    static constexpr bool versions_rise = true;

    /// The members' client addresses, as 10.0.0.1:2379. Throws std::invalid_argument without any.
    explicit etcd_lock_store(std::vector<std::string> members)
        : etcd_lock_store(std::move(members), {}) {}
    etcd_lock_store(std::vector<std::string> members, etcd_options with)
        : session_(std::move(members), std::move(with)) {}

    coordination::answer read(const std::string& name, coordination::duration within) {
        const reply got = range(name, 0, after(within));
        return got.is_ok ? cell_in(name, got.body, revision(got), outcome::done) : unavailable(got);
    }

    /// Version 0 stands for any version of a missing key.
    coordination::answer compare_and_set(const std::string& name, std::uint64_t version,
                                         const std::string& value, coordination::duration within) {
        const auto end = after(within);
        if (name == missing_ && version == missing_at_) version = 0;
        for (;; version = 0) {
            const reply got = transact(name, version, put(name, value), end);
            if (!got.is_ok) return failed_write(got);
            if (succeeded(got)) return {outcome::done, revision(got), value};
            const json& found = detail::etcd::child(
                detail::etcd::last(detail::etcd::child(got.body, "responses")), "response_range");
            if (version != 0 && is_missing(found)) {
                const reply then = range(name, version, end);
                if (!is_decided(then)) return unavailable(then);
                if (then.is_ok && is_missing(then.body)) continue;
            }
            return cell_in(name, found, revision(got), outcome::refused);
        }
    }

    coordination::answer watch(const std::string& name, std::uint64_t version,
                               coordination::duration within) {
        const auto end = after(within);
        // A member that has lost the others is silent, so a stream is not trusted for long.
        const bool is_old = clock::now() > watched_since_ + std::chrono::seconds(5);
        if (watched_ != name || watched_version_ > version || is_old ||
            watched_member_ != session_.member())
            stream_.reset();
        for (;;) {
            if (!stream_)
                if (auto found = open_stream(name, version, end)) return *found;
            if (auto found = next_event(version, end)) return *found;
            if (clock::now() >= end) return {outcome::unchanged, version};
        }
    }

    /// Writes a key if the fence is that of a holder.
    coordination::answer write(const coordination::fence& shown, const std::string& name,
                               const std::string& value,
                               coordination::duration within = std::chrono::seconds(10)) {
        coordination::check_target(shown, name);
        // Somebody may renew a claim meanwhile, which changes the cell but not who holds.
        for (const auto end = after(within); clock::now() < end;) {
            auto its = read(shown.name, end - clock::now());
            if (its.what != outcome::done) return its;
            const auto admitted = coordination::admit(its.value, shown);
            if (!admitted) return {outcome::refused};
            std::string writes = put(name, value);
            if (*admitted != its.value) writes += ',' + put(shown.name, *admitted);
            const reply got = transact(shown.name, its.version, writes, end);
            if (!got.is_ok) return failed_write(got);
            if (succeeded(got)) return {outcome::done, revision(got), value};
        }
        return {outcome::unavailable, 0, {}, session_.reason_from("timeout")};
    }

private:
    using clock = std::chrono::steady_clock;
    using outcome = coordination::outcome;
    using json = detail::etcd::json;
    using reply = detail::etcd::reply;
    using maybe_answer = std::optional<coordination::answer>;

    static clock::time_point after(coordination::duration time) {
        return clock::now() + (std::min<coordination::duration>)(time, std::chrono::years(1));
    }
    /// The end of a call that a watch needs, however short the watch is.
    clock::time_point not_too_soon(clock::time_point end) const {
        // A new connection takes up to four round trips.
        return (std::max)(end, clock::now() + std::clamp<clock::duration>(
                                                  5 * round_trip_, std::chrono::milliseconds(200),
                                                  std::chrono::seconds(1)));
    }

    /// The key as it was at a revision; 0: now.
    reply range(const std::string& name, std::uint64_t at, clock::time_point end) {
        return session_.call(
            "/v3/kv/range", '{' + key(name) + ",\"revision\":\"" + std::to_string(at) + "\"}", end);
    }
    reply transact(const std::string& name, std::uint64_t version, const std::string& writes,
                   clock::time_point end) {
        return session_.call("/v3/kv/txn",
                             "{\"compare\":[{" + key(name) +
                                 R"(,"target":"MOD","result":"EQUAL","mod_revision":")" +
                                 std::to_string(version) + R"("}],"success":[)" + writes +
                                 R"(],"failure":[{"request_range":{)" + key(name) + "}}]}",
                             end);
    }

    /// Nothing if the stream is open, and the cell has not changed before it.
    maybe_answer open_stream(const std::string& name, std::uint64_t version,
                             clock::time_point end) {
        const auto began = clock::now();
        const reply now = range(name, 0, not_too_soon(end));
        round_trip_ = clock::now() - began;
        if (!now.is_ok) return unavailable(now);
        auto found = cell_in(name, now.body, revision(now), outcome::done);
        if (revision(now) < version) return found; // a backup was restored
        if (found.version > version && !is_missing(now.body)) return found;
        // Writes of other keys raise the version of a missing one, which is nothing to wake up for.
        if (found.version > version && version != 0) {
            const reply then = range(name, version, not_too_soon(end));
            if (!is_decided(then)) return unavailable(then);
            if (!then.is_ok || !is_missing(then.body)) return found;
        }
        std::string reason;
        stream_ = session_.stream("/v3/watch",
                                  "{\"create_request\":{" + key(name) + ",\"start_revision\":\"" +
                                      std::to_string(revision(now) + 1) + "\"}}",
                                  not_too_soon(end), reason);
        if (!stream_) return coordination::answer{outcome::unavailable, 0, {}, reason};
        line_.clear();
        watched_ = name;
        watched_version_ = version;
        watched_member_ = session_.member();
        watched_since_ = clock::now();
        return std::nullopt;
    }
    /// Each message is a line, wherever a proxy cuts the stream into chunks.
    maybe_answer next_event(std::uint64_t version, clock::time_point end) {
        const std::string part = stream_->next_part(end);
        if (part.empty() && !stream_->is_receiving()) stream_.reset();
        maybe_answer newest;
        for (const char each : part) {
            if (each != '\n') {
                line_ += each;
                continue;
            }
            const json message = detail::parse_json(line_);
            const json& result = detail::etcd::child(message, "result");
            if (result.empty() || detail::etcd::text(result, "canceled") == "true") {
                stream_.reset();
                return coordination::answer{outcome::unavailable,
                                            0,
                                            {},
                                            session_.reason_from("the watch has ended: " + line_)};
            }
            line_.clear();
            const json& event = detail::etcd::last(detail::etcd::child(result, "events"));
            if (event.empty()) continue;
            auto found = cell_of(detail::etcd::child(event, "kv"), outcome::done);
            watched_version_ = found.version;
            if (found.version > version) newest = std::move(found);
        }
        // A backlog of many values: a read gives the newest.
        if (line_.size() > detail::http_connection::max_body) stream_.reset();
        return newest;
    }

    static std::string key(const std::string& name) {
        return "\"key\":\"" + detail::etcd::encode(name) + "\"";
    }
    static std::string put(const std::string& name, const std::string& value) {
        return "{\"request_put\":{" + key(name) + ",\"value\":\"" + detail::etcd::encode(value) +
               "\"}}";
    }
    static std::uint64_t revision(const reply& got) {
        return detail::etcd::number(got.body, "header.revision");
    }
    static bool succeeded(const reply& got) {
        return detail::etcd::text(got.body, "succeeded") == "true";
    }
    /// A revision that is compacted, or still to come, is an answer too.
    static bool is_decided(const reply& got) {
        return got.is_ok || got.code == detail::etcd::out_of_range;
    }
    static bool is_missing(const json& found) { return detail::etcd::child(found, "kvs").empty(); }
    static coordination::answer cell_of(const json& pair, outcome what) {
        return {what, detail::etcd::number(pair, "mod_revision"),
                detail::etcd::decode(detail::etcd::text(pair, "value"))};
    }
    coordination::answer cell_in(const std::string& name, const json& found, std::uint64_t now,
                                 outcome what) {
        if (!is_missing(found))
            return cell_of(detail::etcd::last(detail::etcd::child(found, "kvs")), what);
        missing_ = name;
        missing_at_ = now;
        return {what, now};
    }
    static coordination::answer unavailable(const reply& got) {
        return {outcome::unavailable, 0, {}, got.reason};
    }
    static coordination::answer failed_write(const reply& got) {
        return {got.is_sent ? outcome::unknown : outcome::unavailable, 0, {}, got.reason};
    }

    detail::etcd::session session_;
    std::unique_ptr<detail::http_connection> stream_;
    std::string line_;    ///< of the stream, not yet whole
    std::string missing_; ///< the key that was last found missing, and at which revision
    std::uint64_t missing_at_ = 0;
    std::string watched_;
    std::uint64_t watched_version_ = 0;
    std::size_t watched_member_ = 0;
    clock::time_point watched_since_;
    clock::duration round_trip_{}; ///< of the last read for a watch
};

static_assert(coordination::cell<etcd_lock_store>);

} // namespace joinery::extras
