// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../storage/work_queue.hpp"
#include "redis.hpp"

namespace joinery::extras {

/// A work queue in a stream of Redis. Its name decides its slot in a Cluster.
///
/// State      a consumer group whose pending entries are in flight. A consumer's name is a
///            visibility timeout, so an entry has expired when it has been idle for that long.
/// Invariant  an entry is deleted only by its receipt. Until then it is unread, pending, in
///            `retries` or in `dead`, and `ended` counts its attempts that are over.
class redis_queue final : public storage::work_queue {
public:
    /// `store` must outlive the queue. Throws std::invalid_argument.
    redis_queue(redis& store, std::string name, const storage::queue_options& with = {})
        : work_queue(std::move(name), with), store_(&store) {}

    storage::queue_counts counts() override {
        auto [status, all] = ask({});
        all.resize(4);
        const auto at = [&its = all](unsigned i) {
            return static_cast<std::uint64_t>(its[i].number);
        };
        return {std::move(status), at(0), at(1), at(2), at(3)};
    }

private:
    // The reply is a count, and then id, attempt and body of each message.
    static constexpr std::string_view script = R"(
local stream, ended, retries, delayed, dead, seen = unpack(KEYS)
local verb, count, time, max_attempts, max_in_flight, skip, token = unpack(ARGV, 1, 7)
local call, clock, reply = redis.call, redis.call('TIME'), {0}
local now = clock[1] * 1000 + math.floor(clock[2] / 1000)
call('HLEN', ended) -- a key of another type fails the script before it writes
for i = 3, 6 do call('ZCARD', KEYS[i]) end
if call('EXISTS', stream) == 0 then call('XGROUP', 'CREATE', stream, 'g', '0', 'MKSTREAM') end
local consumers = call('XINFO', 'CONSUMERS', stream, 'g')
local function expired(name, most)
  return call('XPENDING', stream, 'g', 'IDLE', name, '-', '+', most, name)
end
local function due(key) return call('ZRANGE', key, '-inf', now, 'BYSCORE', 'LIMIT', '0', count) end
local function fail(id, delay)
  local is_last = call('HINCRBY', ended, id, '1') >= tonumber(max_attempts)
  call('ZADD', is_last and dead or retries, is_last and now or now + delay, id)
end
local function add(entry, attempt)
  local at = 3 * reply[1] + 2
  reply[1], reply[at], reply[at + 1], reply[at + 2] = reply[1] + 1, entry[1], attempt, entry[2][2]
end
if verb == 'push' then
  call('ZREMRANGEBYSCORE', seen, '-inf', now)
  for i = 8, #ARGV, 3 do
    local body, delay, dedup_id = ARGV[i], ARGV[i + 1], ARGV[i + 2]
    if dedup_id == '' or call('ZADD', seen, 'NX', now + time, dedup_id) == 1 then
      if delay == '0' then call('XADD', stream, '*', 'body', body)
      else call('ZADD', delayed, now + delay, string.format('%20s%04d', token, i) .. body) end
      reply[1] = reply[1] + 1
    end
  end
elseif verb == 'pull' then
  local room = max_in_flight == '0' and math.huge or tonumber(max_in_flight)
  for _, each in ipairs(consumers) do
    local name, pending = each[2], each[4]
    local over = pending > 0 and expired(name, '1000') or {}
    if pending == 0 and name ~= time then call('XGROUP', 'DELCONSUMER', stream, 'g', name) end
    for _, entry in ipairs(over) do call('XACK', stream, 'g', entry[1]); fail(entry[1], 0) end
    room = room - pending + #over
  end
  count = math.max(0, math.min(count, room))
  for _, each in ipairs(due(delayed)) do
    call('XADD', stream, '*', 'body', each:sub(25))
    call('ZREM', delayed, each)
  end
  for _, id in ipairs(due(retries)) do
    local entry = call('XCLAIM', stream, 'g', time, '0', id, 'FORCE')[1]
    if entry then add(entry, call('HGET', ended, id) + 1) end
    call('ZREM', retries, id)
  end
  local fresh = count > reply[1] and
    call('XREADGROUP', 'GROUP', 'g', time, 'COUNT', count - reply[1], 'STREAMS', stream, '>')
  for _, entry in ipairs(fresh and fresh[1][2] or {}) do add(entry, 1) end
elseif verb == 'list' then
  for _, id in ipairs(call('ZRANGE', dead, skip, skip + count - 1)) do
    add(call('XRANGE', stream, id, id)[1] or {id, {'', ''}}, tonumber(call('HGET', ended, id)))
  end
elseif verb == 'counts' then
  local held, gone = 0, call('ZCARD', dead)
  for _, each in ipairs(consumers) do held = held + each[4] - #expired(each[2], each[4]) end
  local later = call('ZCOUNT', retries, now + 1, 'inf') + call('ZCOUNT', delayed, now + 1, 'inf')
  local all = call('XLEN', stream) + call('ZCARD', delayed)
  return {math.max(0, all - later - held - gone), later, held, gone}
else -- the ids follow, and then their attempts
  local ids, done = {unpack(ARGV, 8, 7 + count)}, {}
  local is_dead = verb == 'remove' or verb == 'requeue'
  for i, over in ipairs(call('HMGET', ended, unpack(ids))) do
    local id = ids[i]
    if (over or 0) + (is_dead and 0 or 1) ~= tonumber(ARGV[7 + #ids + i]) then -- stale
    elseif verb == 'extend' then
      done[#done + 1] = call('XCLAIM', stream, 'g', time, '0', id, 'JUSTID')[1]
    elseif (is_dead and call('ZREM', dead, id) or call('XACK', stream, 'g', id)) == 1 then
      local entry = verb == 'requeue' and call('XRANGE', stream, id, id)[1]
      if entry then call('XADD', stream, '*', unpack(entry[2])) end
      if verb == 'nack' then fail(id, time) elseif over then call('HDEL', ended, id) end
      done[#done + 1] = id
    end
  end
  if #done > 0 and verb ~= 'extend' and verb ~= 'nack' then call('XDEL', stream, unpack(done)) end
  reply[1] = #done
end
return reply)";

    storage::queue_result do_run(const call& asked) override {
        auto [status, all] = ask(asked);
        storage::queue_result made{std::move(status)};
        if (!all.empty()) made.count = static_cast<std::size_t>(all[0].number);
        for (std::size_t i = 1; i + 2 < all.size(); i += 3)
            made.messages.push_back(
                {{std::move(all[i].text), static_cast<std::uint32_t>(all[i + 1].number)},
                 std::move(all[i + 2].text)});
        return made;
    }
    std::pair<storage::status, std::vector<detail::redis_reply>> ask(const call& asked) {
        // A full server refuses only pushes, or nothing could make room.
        static const std::array sources{"#!lua" + std::string(script),
                                        "#!lua flags=allow-oom" + std::string(script)};
        static const std::array digests{redis::sha1(sources[0]), redis::sha1(sources[1])};
        static constexpr std::array verbs{"push", "pull",   "extend",  "ack",   "nack",
                                          "list", "remove", "requeue", "counts"};
        using std::to_string;
        const bool pushes = asked.what == verb::push;
        const std::string key = store_->client_.options().prefix + "q:{" + name_ + "}:";
        detail::redis_request request;
        request.slot = store_->slot_of(key, "stream");
        request.writes = asked.writes();
        request.script = sources[pushes ? 0 : 1];
        std::string& out = request.command = detail::redis_command(
            {"EVALSHA", digests[pushes ? 0 : 1], "6", key + "stream", key + "ended",
             key + "retries", key + "delayed", key + "dead", key + "seen",
             verbs[static_cast<std::size_t>(asked.what)], to_string(asked.count),
             to_string((pushes ? with_.dedup_window : asked.time).count()),
             to_string(with_.max_attempts), to_string(with_.max_in_flight), to_string(asked.skip),
             to_string(pushes ? detail::new_version().token : 0)},
            3 * asked.messages.size() + 2 * asked.receipts.size());
        for (const storage::message& each : asked.messages) {
            detail::redis_word(out, each.body);
            detail::redis_word(out, to_string(each.delay.count()));
            detail::redis_word(out, each.dedup_id);
        }
        for (const auto& each : asked.receipts) detail::redis_word(out, each.id);
        for (const auto& each : asked.receipts) detail::redis_word(out, to_string(each.attempt));
        store_->client_.run({&request, 1}, detail::redis_clock::now() + with_.timeout);
        if (request.reply.code() == "NOGROUP")
            throw storage::store_error(redis::cause::corrupt, "redis: the stream is no queue");
        if (!request.ok()) request.reply.elements.clear(); // too few replicas have it
        return {redis::status_of(request), std::move(request.reply.elements)};
    }

    redis* store_;
};

} // namespace joinery::extras
