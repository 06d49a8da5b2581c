// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../containers/hex.hpp"
#include "../../storage/key_value.hpp"
#include "../detail/stores/new_version.hpp"
#include "detail/redis_client.hpp"
#include "redis_options.hpp"

#include <openssl/evp.h>

#include <concepts>
#include <sstream>

namespace joinery::extras {

/// Versioned values in Redis 7 or newer: one server, a master that Sentinels watch, or a Cluster.
/// It connects at the first call. A failover may lose acknowledged writes. See
/// docs/extras/redis.md.
class redis final : public storage::key_value {
public:
    /// Throws std::invalid_argument.
    explicit redis(redis_options options)
        : client_(std::move(options)),
          values_(client_.options().prefix + "v:"),
          fences_(client_.options().prefix + "f:") {}
    /// One server at "host:port".
    template <std::convertible_to<std::string_view> Text> // so that braces always mean options
    explicit redis(const Text& server) : redis(redis_options{.servers = {std::string(server)}}) {}

    storage::capabilities capabilities() const override {
        return {.max_key = 4096,
                .max_value = std::size_t{16} << 20U,
                .max_batch = 1000,
                .has_ttl = true,
                .has_fences = true};
    }
    std::uint64_t failovers() const override { return client_.failovers(); }

private:
    friend class redis_queue;
    using request = detail::redis_request;
    using deadline = detail::transfer_deadline;
    using cause = storage::store_error::cause;

    // Each write has a key and four arguments: its action, the version it expects or nothing, its
    // bytes and its ttl. Each fence follows with a key and 40 digits: its least and greatest token.
    // Redis does not roll back, so all that can fail comes before the first write; the first line
    // makes the server check its memory and its role beforehand.
    static constexpr std::string_view script = R"(#!lua
local writes = (#ARGV - #KEYS) / 3
for i, key in ipairs(KEYS) do
  if not (redis.acl_check_cmd('SET', key, '') and redis.acl_check_cmd('DEL', key)) then
    return redis.error_reply('NOPERM a batch needs SET and DEL')
  end
  if i > writes then
    if (redis.call('GET', key) or '') > ARGV[3 * writes + i]:sub(1, 20) then return 0 end
  elseif ARGV[4 * i - 2] ~= '' then
    local version = redis.call('GETRANGE', key, 0, 7)
    if (version == '' and '\0\0\0\0\0\0\0\0' or version) ~= ARGV[4 * i - 2] then return 0 end
  end
end
for i, key in ipairs(KEYS) do
  if i > writes then redis.call('SET', key, ARGV[3 * writes + i]:sub(21))
  elseif ARGV[4 * i - 3] == 'erase' then redis.call('DEL', key)
  elseif ARGV[4 * i - 3] == 'check' then
  elseif ARGV[4 * i - 3] == 'renew' and redis.call('GET', key) then
    redis.call('SET', key, redis.call('GET', key), 'KEEPTTL')
  elseif ARGV[4 * i - 3] ~= 'put' then redis.call('SET', key, ''); redis.call('DEL', key)
  elseif ARGV[4 * i] == '0' then redis.call('SET', key, ARGV[4 * i - 1])
  else redis.call('SET', key, ARGV[4 * i - 1], 'PX', ARGV[4 * i]) end
end
return 1)";
    // The same for one compare-and-set, in less of the server's time.
    static constexpr std::string_view short_script = R"(#!lua
local version = redis.call('GETRANGE', KEYS[1], '0', '7')
if (version == '' and '\0\0\0\0\0\0\0\0' or version) ~= ARGV[1] then return 0 end
redis.call('SET', KEYS[1], ARGV[2])
return 1)";

    deadline begin_call(milliseconds timeout) const {
        return {timeout, client_.options().fixed_deadline};
    }
    std::vector<storage::get_result> do_get(std::span<const std::string> keys,
                                            const storage::read_options& how) override {
        return read(keys, how.stale, begin_call(how.timeout));
    }
    std::vector<storage::get_result> read(std::span<const std::string> keys, bool stale,
                                          const deadline& end) {
        std::vector<request> requests(keys.size());
        for (std::size_t i = 0; i < keys.size(); ++i) {
            requests[i].command = detail::redis_command({"GET"}, 1);
            detail::redis_word(requests[i].command, values_, keys[i]);
            requests[i].slot = slot_of(values_, keys[i]);
            requests[i].stale = stale;
        }
        client_.run(requests, end);
        std::vector<storage::get_result> results;
        results.reserve(keys.size());
        for (request& each : requests) {
            results.push_back({status_of(each)});
            if (!results.back().ok() || each.reply.type == REDIS_REPLY_NIL) continue;
            std::string& bytes = each.reply.text;
            std::uint64_t& token = results.back().version.token;
            for (std::size_t i = 0; i < 8 && bytes.size() >= 8; ++i)
                token |= std::uint64_t{static_cast<unsigned char>(bytes[i])} << (8 * i);
            if (token == 0)
                throw storage::store_error(cause::corrupt, "redis: a value has no version");
            results.back().value = std::move(bytes.erase(0, 8));
        }
        return results;
    }

    std::vector<storage::apply_result> do_apply(std::span<const storage::batch> batches,
                                                milliseconds timeout) override {
        const deadline end = begin_call(timeout);
        std::vector<storage::apply_result> results(batches.size());
        std::vector<request> requests;
        requests.reserve(batches.size());
        for (std::size_t i = 0; i < batches.size(); ++i) {
            results[i].version = detail::new_version();
            requests.push_back(request_for(batches[i], bytes_of(results[i].version)));
        }
        client_.run(requests, end);
        for (std::size_t i = 0; i < batches.size(); ++i) {
            const detail::redis_reply& reply = requests[i].reply;
            storage::status status = status_of(requests[i]);
            if (reply.type == REDIS_REPLY_INTEGER && reply.number == 0)
                status = {storage::outcome::conflict, "an expectation or a fence does not hold"};
            const bool may_exist = status.ok() || status.outcome == storage::outcome::unknown;
            results[i] = {std::move(status), may_exist ? results[i].version : storage::version()};
        }
        return results;
    }
    request request_for(storage::batch writes, const std::string& version) const {
        request made;
        made.writes = true;
        const storage::write& first = writes.front();
        made.slot = slot_of(values_, first.key);
        std::string& out = made.command;
        static const std::string digest = sha1(script);
        static const std::string short_digest = sha1(short_script);
        if (writes.size() == 1 && first.action == storage::action::put && !first.fence &&
            first.ttl.count() == 0) {
            if (first.expect) made.script = short_script;
            out = first.expect ? detail::redis_command({"EVALSHA", short_digest, "1"}, 3)
                               : detail::redis_command({"SET"}, 2);
            detail::redis_word(out, values_, first.key);
            if (first.expect) detail::redis_word(out, bytes_of(*first.expect));
            detail::redis_word(out, version, first.value);
            return made;
        }
        const auto add_key = [&](const std::string& kind, const std::string& key) {
            if (slot_of(kind, key) != made.slot)
                throw storage::store_error(cause::unsupported,
                                           "redis: the keys and fences of a batch are in several "
                                           "slots of the Cluster; give them one {hash tag}");
            detail::redis_word(out, kind, key);
        };
        const std::map<std::string, std::string> fences = fences_of(writes);
        // A full server takes a batch without puts, or nothing could make room.
        static const std::string lean = "#!lua flags=allow-oom" + std::string(script.substr(5));
        static const std::string lean_digest = sha1(lean);
        const bool has_puts =
            std::ranges::count(writes, storage::action::put, &storage::write::action) > 0;
        made.script = has_puts ? script : lean;
        out = detail::redis_command({"EVALSHA", has_puts ? digest : lean_digest,
                                     std::to_string(writes.size() + fences.size())},
                                    5 * writes.size() + 2 * fences.size());
        for (const storage::write& each : writes) add_key(values_, each.key);
        for (const auto& each : fences) add_key(fences_, each.first);
        for (const storage::write& each : writes) {
            const bool puts = each.action == storage::action::put;
            detail::redis_word(out, verb_of(each, !has_puts && &each == &first));
            detail::redis_word(out, each.expect ? bytes_of(*each.expect) : std::string());
            detail::redis_word(out, version, puts ? each.value : std::string_view());
            detail::redis_word(out, std::to_string(each.ttl.count()));
            if (out.size() > std::size_t{256} << 20U)
                throw storage::store_error(cause::too_large, "redis: a batch exceeds 256 MiB");
        }
        for (const auto& each : fences) detail::redis_word(out, each.second);
        return made;
    }
    // Newer servers WAIT only for a connection's own writes, so one action of each batch must write
    // whatever it finds: a value is set again, and a missing key is set and deleted.
    std::string_view verb_of(const storage::write& one, bool must_write) const {
        if (one.action == storage::action::put) return "put";
        const bool is_awaited = must_write && client_.options().wait_for_replicas > 0;
        if (one.action == storage::action::erase) return is_awaited ? "set and erase" : "erase";
        return is_awaited ? "renew" : "check";
    }

    // SCAN's cursor holds for one start of one server, and slots may move to a master that has been
    // scanned. So our cursor names both, and the scan starts over when either has changed.
    storage::scan_result do_scan(std::string_view prefix, std::string_view cursor,
                                 std::size_t limit, const storage::read_options& how) override {
        const deadline end = begin_call(how.timeout);
        std::string layout = "-";
        std::string run = "-";
        unsigned slot = 0;
        std::uint64_t position = 0;
        if (std::istringstream in{std::string(cursor)};
            !cursor.empty() && !(in >> layout >> slot >> run >> position))
            throw std::invalid_argument("redis: not the cursor of a scan");
        std::string pattern;
        for (const char each : values_ + std::string(prefix)) pattern += {'\\', each};
        const bool cluster = client_.options().cluster;
        std::vector<request> asked(cluster ? 2 : 1);
        asked.back().command = detail::redis_command({"CLUSTER", "NODES"});
        asked.front().command =
            detail::redis_command({"SCAN", std::to_string(position), "MATCH", pattern + "*",
                                   "COUNT", std::to_string(limit)});
        asked.front().slot = asked.back().slot = slot % 16'384;
        client_.run(asked, end);
        for (request& each : asked)
            if (storage::status status = status_of(each); !status.ok()) return {std::move(status)};
        const std::vector<detail::redis_reply>& page = asked.front().reply.elements;
        const auto* range = client_.topology().find(asked.front().slot);
        if (page.size() != 2 || range == nullptr) return failed("SCAN has no proper reply");
        const std::string master = range->master;
        const std::string before = current_layout();
        if (cluster && asked.back().reply.text.find("->-") != std::string::npos)
            return failed("a slot of the Cluster is being moved");
        if (cluster && !client_.refresh(master, end.at())) return failed("the slots are not known");

        if (const std::size_t count = page[1].elements.size();
            limit > 1 && count > 1 && weight_of(page[1], end) > capabilities().max_value)
            return do_scan(
                prefix, cursor, (std::min)(limit, count) / 2,
                {std::chrono::ceil<milliseconds>(end.at() - detail::redis_clock::now())});
        storage::scan_result result = entries_of(page[1], end);
        if (!result.ok()) return result;
        const std::string now_running = "r" + client_.run_id(master);
        if (before != current_layout() || (layout != "-" && layout != before) ||
            (run != "-" && run != now_running))
            result.cursor = "- 0 - 0";
        else if (page[0].text != "0")
            result.cursor =
                before + " " + std::to_string(slot) + " " + now_running + " " + page[0].text;
        else if (const std::optional<long long> next = master_after(slot))
            result.cursor = before + " " + std::to_string(*next) + " - 0";
        return result;
    }
    // A length that cannot be had counts as 0: the read that follows reports the trouble.
    std::size_t weight_of(const detail::redis_reply& names, const deadline& end) {
        std::vector<request> asked;
        for (const detail::redis_reply& each : names.elements) {
            asked.emplace_back().command = detail::redis_command({"STRLEN", each.text});
            asked.back().slot = slot_of({}, each.text);
        }
        client_.run(asked, end);
        std::size_t bytes = 0;
        for (const request& each : asked) bytes += static_cast<std::size_t>(each.reply.number);
        return bytes;
    }
    storage::scan_result entries_of(const detail::redis_reply& names, const deadline& end) {
        std::vector<std::string> keys;
        for (const detail::redis_reply& each : names.elements)
            if (each.text.starts_with(values_)) keys.push_back(each.text.substr(values_.size()));
        storage::scan_result result{{storage::outcome::ok}};
        std::size_t index = 0;
        for (storage::get_result& each : read(keys, false, end)) {
            if (!each.ok()) return failed(each.reason);
            if (each.value)
                result.entries.push_back({keys[index], std::move(*each.value), each.version});
            ++index;
        }
        return result;
    }
    // The first slot above this one whose master has no lower slot.
    std::optional<long long> master_after(unsigned slot) const {
        std::set<std::string_view> seen;
        for (const auto& each : client_.topology().ranges())
            if (seen.insert(each.master).second && each.first > slot) return each.first;
        return std::nullopt;
    }
    std::string current_layout() const {
        std::string all;
        for (const auto& each : client_.topology().ranges())
            all += std::to_string(each.last) + " " + each.master + " ";
        return sha1(all);
    }
    static storage::scan_result failed(const std::string& why) {
        return {{storage::outcome::unavailable, why}};
    }

    static storage::status status_of(request& answered) {
        if (!answered.reply.is_error()) return {answered.outcome, std::move(answered.reason)};
        const std::string_view code = answered.reply.code();
        if (const auto lasting = answered.reply.lasting_error()) throw *lasting;
        const bool is_refused = !answered.writes || code == "OOM" || code == "BUSY" ||
                                code == "MISCONF" || code == "NOREPLICAS";
        return {is_refused ? storage::outcome::unavailable : storage::outcome::unknown,
                answered.reply.reason()};
    }
    // The least and the greatest token of each name, in 20 digits each.
    static std::map<std::string, std::string> fences_of(storage::batch writes) {
        std::map<std::string, std::string> tokens;
        for (const storage::write& each : writes) {
            if (!each.fence) continue;
            std::string token = std::to_string(each.fence->token);
            token.insert(0, 20 - token.size(), '0');
            std::string& both = tokens.try_emplace(each.fence->name, token + token).first->second;
            both = (std::min)(both.substr(0, 20), token) + (std::max)(both.substr(20), token);
        }
        return tokens;
    }
    unsigned slot_of(const std::string& kind, const std::string& key) const {
        return client_.options().cluster ? detail::redis_slot(kind + key) : 0;
    }
    static std::string bytes_of(storage::version version) {
        std::string bytes;
        for (unsigned i = 0; i < 8; ++i) bytes += static_cast<char>(version.token >> (8 * i));
        return bytes;
    }
    static std::string sha1(std::string_view text) {
        std::array<unsigned char, 20> bytes{};
        EVP_Digest(text.data(), text.size(), bytes.data(), nullptr, EVP_sha1(), nullptr);
        return containers::to_hex(std::as_bytes(std::span(bytes)));
    }

    detail::redis_client client_;
    std::string values_; // what precedes a key in Redis
    std::string fences_;
};

} // namespace joinery::extras
