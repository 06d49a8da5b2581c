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
///            A retry with the score 0 is a last attempt that is delivered alone.
class redis_queue final : public storage::work_queue {
public:
    /// `store` must outlive the queue. Throws std::invalid_argument.
    redis_queue(redis& store, std::string name, const storage::queue_options& with = {})
        : work_queue(std::move(name), with),
          store_(&store),
          key_(store.client_.options().prefix + "q:{" + name_ + "}:") {}

    storage::queue_counts counts() override {
        auto [status, all] = ask({}, store_->begin_call(with_.timeout));
        all.resize(4);
        const auto at = [&its = all](unsigned i) {
            return static_cast<std::uint64_t>(its[i].number);
        };
        return {std::move(status), at(0), at(1), at(2), at(3)};
    }

private:
    using request = detail::redis_request;
    using deadline = detail::transfer_deadline;

    // After seven arguments come columns: bodies, delays and dedup ids; or ids and attempts. All
    // but the first are left out if they have only defaults. The reply is a count, and then id,
    // attempt and body of each message.
    static constexpr std::string_view script = R"(
local stream, ended, retries, delayed, dead, seen = unpack(KEYS)
local verb, count, time, max_attempts, max_in_flight, skip, token = unpack(ARGV, 1, 7)
local call, args, reply, count, now = redis.call, ARGV, {0}, tonumber(count), nil
local is_plain = #args == 7 + count and (verb == 'push' or verb == 'ack')
if not is_plain then
  local clock = call('TIME')
  now = clock[1] * 1000 + math.floor(clock[2] / 1000)
  call('XLEN', stream) -- a key of another type fails the script before it writes
  call('HLEN', ended)
  for i = 3, 6 do call('ZCARD', KEYS[i]) end
end
if call('EXISTS', stream) == 0 then call('XGROUP', 'CREATE', stream, 'g', '0', 'MKSTREAM') end
local function expired(name, most)
  return call('XPENDING', stream, 'g', 'IDLE', name, '-', '+', most, name)
end
local function due(key, n) return call('ZRANGE', key, '-inf', now, 'BYSCORE', 'LIMIT', '0', n) end
local function fail(id, delay) -- without a delay, it has timed out
  local left = max_attempts - call('HINCRBY', ended, id, '1')
  if left <= 0 then call('ZADD', dead, now, id)
  else call('ZADD', retries, left == 1 and not delay and 0 or now + (delay or 0), id) end
end
local function release(id)
  local over = call('HINCRBY', ended, id, '0')
  call('ZADD', retries, over > 0 and max_attempts - over == 1 and 0 or now, id)
end
local function add(entry, attempt)
  local at = 3 * reply[1] + 2
  reply[1], reply[at], reply[at + 1], reply[at + 2] = reply[1] + 1, entry[1], attempt, entry[2][2]
end
if verb == 'push' then
  if not is_plain then call('ZREMRANGEBYSCORE', seen, '-inf', now) end
  for i = 8, 7 + count do
    local body, delay, dedup_id = args[i], args[i + count] or '0', args[i + 2 * count] or ''
    if dedup_id == '' or call('ZADD', seen, 'NX', now + time, dedup_id) == 1 then
      if delay == '0' then call('XADD', stream, '*', 'body', body)
      else call('ZADD', delayed, now + delay, string.format('%20s%04d', token, i) .. body) end
      reply[1] = reply[1] + 1
    end
  end
  if reply[1] == 0 then -- WAIT covers the earlier push only if this one writes too
    call('HSET', ended, '', '')
    call('HDEL', ended, '')
  end
elseif verb == 'pull' then
  local room = max_in_flight == '0' and math.huge or tonumber(max_in_flight)
  for _, each in ipairs(call('XINFO', 'CONSUMERS', stream, 'g')) do
    local name, pending = each[2], each[4]
    local over = pending > 0 and expired(name, '1000') or {}
    if pending == 0 and name ~= time then call('XGROUP', 'DELCONSUMER', stream, 'g', name) end
    for _, entry in ipairs(over) do call('XACK', stream, 'g', entry[1]); fail(entry[1]) end
    room = room - pending + #over
  end
  if call('ZCOUNT', retries, '0', '0') > 0 then count = 1 end
  count = math.max(0, math.min(count, room))
  for _, each in ipairs(due(delayed, '200')) do
    call('XADD', stream, '*', 'body', each:sub(25))
    call('ZREM', delayed, each)
  end
  for _, id in ipairs(due(retries, count)) do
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
  for _, each in ipairs(call('XINFO', 'CONSUMERS', stream, 'g')) do
    held = held + each[4] - #expired(each[2], each[4])
  end
  local later = call('ZCOUNT', retries, now + 1, 'inf') + call('ZCOUNT', delayed, now + 1, 'inf')
  local all = call('XLEN', stream) + call('ZCARD', delayed)
  return {math.max(0, all - later - held - gone), later, held, gone}
else
  local ids, done, firsts = {unpack(args, 8, 7 + count)}, {}, {}
  local is_dead = verb == 'remove' or verb == 'requeue'
  if is_plain and call('HLEN', ended) == 0 then firsts = ids end
  for i, over in ipairs(firsts == ids and {} or call('HMGET', ended, unpack(ids))) do
    local id, attempt = ids[i], args[7 + count + i] or 1
    if (over or 0) + (is_dead and 0 or 1) ~= attempt + 0 then -- stale
    elseif verb == 'ack' and not over then firsts[#firsts + 1] = id
    elseif verb == 'extend' then
      done[#done + 1] = call('XCLAIM', stream, 'g', time, '0', id, 'JUSTID')[1]
    elseif (is_dead and call('ZREM', dead, id) or call('XACK', stream, 'g', id)) == 1 then
      local entry = verb == 'requeue' and call('XRANGE', stream, id, id)[1]
      if entry then call('XADD', stream, '*', unpack(entry[2])) end
      if verb == 'nack' then fail(id, time)
      elseif verb == 'release' then release(id)
      elseif over then call('HDEL', ended, id) end
      done[#done + 1] = id
    end
  end
  if #done > 0 and (verb == 'ack' or is_dead) then call('XDEL', stream, unpack(done)) end
  local acked = #firsts > 0 and call('XACK', stream, 'g', unpack(firsts)) or 0
  if acked < #firsts then -- a first attempt was pending if the group has read it
    local last = '0'
    for _, g in ipairs(call('XINFO', 'GROUPS', stream)) do last = g[2] == 'g' and g[8] or last end
    for _, id in ipairs(firsts) do
      if call('XRANGE', stream, id, last, 'COUNT', '1')[1] then call('XDEL', stream, id) end
    end
  elseif acked > 0 then call('XDEL', stream, unpack(firsts)) end
  reply[1] = #done + acked
end
return reply)";

    // Entries are slow to pass through Lua. So while pulls are full of first attempts, the script
    // looks for retries and delayed messages only every 20 ms.
    storage::queue_result do_run(const call& asked) override {
        const auto now = detail::redis_clock::now();
        const deadline end = store_->begin_call(with_.timeout);
        const bool pulls = asked.what == verb::pull;
        if (pulls && now < next_script_)
            if (auto made = read_unread(asked, end); made.count > 0 || !made.ok()) return made;
        auto [status, all] = ask(asked, end);
        storage::queue_result made{std::move(status)};
        if (!all.empty()) made.count = static_cast<std::size_t>(all[0].number);
        for (std::size_t i = 1; i + 2 < all.size(); i += 3)
            made.messages.push_back(
                {{std::move(all[i].text), static_cast<std::uint32_t>(all[i + 1].number)},
                 std::move(all[i + 2].text)});
        const bool is_busy = pulls && with_.max_in_flight == 0 &&
                             made.messages.size() == asked.count && made.messages[0].attempt == 1;
        if (asked.what != verb::push && asked.what != verb::ack)
            next_script_ = now + milliseconds(is_busy ? 20 : 0);
        return made;
    }
    storage::queue_result read_unread(const call& asked, const deadline& end) {
        request one;
        one.command = detail::redis_command(
            {"XREADGROUP", "GROUP", "g", std::to_string(asked.time.count()), "COUNT",
             std::to_string(asked.count), "STREAMS", key_ + "stream", ">"});
        storage::queue_result made{send(one, asked, end)};
        if (one.reply.is_error()) return {{storage::outcome::ok}}; // the script will find out why
        for (auto& stream : one.reply.elements)
            for (auto& entry : stream.elements.at(1).elements) {
                std::string& body = entry.elements.at(1).elements.at(1).text;
                made.messages.push_back({{std::move(entry.elements[0].text), 1}, std::move(body)});
            }
        made.count = made.messages.size();
        return made;
    }
    std::pair<storage::status, std::vector<detail::redis_reply>> ask(const call& asked,
                                                                     const deadline& end) {
        // A full server refuses only pushes, or nothing could make room.
        static const std::array sources{"#!lua" + std::string(script),
                                        "#!lua flags=allow-oom" + std::string(script)};
        static const std::array digests{redis::sha1(sources[0]), redis::sha1(sources[1])};
        static constexpr std::array verbs{"push", "pull",   "extend",  "ack",    "nack",
                                          "list", "remove", "requeue", "counts", "release"};
        using std::to_string;
        const bool pushes = asked.what == verb::push;
        bool is_plain = true;
        for (auto& each : asked.messages)
            is_plain &= each.delay.count() == 0 && each.dedup_id.empty();
        for (auto& each : asked.receipts) is_plain &= each.attempt == 1;
        request one;
        one.script = sources[pushes ? 0 : 1];
        std::string& out = one.command = detail::redis_command(
            {"EVALSHA", digests[pushes ? 0 : 1], "6", key_ + "stream", key_ + "ended",
             key_ + "retries", key_ + "delayed", key_ + "dead", key_ + "seen",
             verbs[static_cast<std::size_t>(asked.what)], to_string(asked.count),
             to_string((pushes ? with_.dedup_window : asked.time).count()),
             to_string(with_.max_attempts), to_string(with_.max_in_flight), to_string(asked.skip),
             to_string(pushes ? detail::new_version().token : 0)},
            (is_plain ? 1 : 3) * asked.messages.size() +
                (is_plain ? 1 : 2) * asked.receipts.size());
        for (const auto& each : asked.messages) detail::redis_word(out, each.body);
        for (const auto& each : asked.receipts) detail::redis_word(out, each.id);
        if (!is_plain) {
            for (auto& each : asked.messages)
                detail::redis_word(out, to_string(each.delay.count()));
            for (auto& each : asked.messages) detail::redis_word(out, each.dedup_id);
            for (auto& each : asked.receipts) detail::redis_word(out, to_string(each.attempt));
        }
        storage::status status = send(one, asked, end);
        if (one.reply.code() == "NOGROUP")
            throw storage::store_error(redis::cause::corrupt, "redis: the stream is no queue");
        return {std::move(status), std::move(one.reply.elements)};
    }
    storage::status send(request& one, const call& asked, const deadline& end) {
        one.slot = store_->slot_of(key_, "stream");
        one.writes = asked.writes();
        store_->client_.run({&one, 1}, end);
        if (!one.ok()) one.reply.elements.clear(); // too few replicas have it
        return redis::status_of(one);
    }

    redis* store_;
    std::string key_; // what the queue's keys begin with
    detail::redis_time next_script_;
};

} // namespace joinery::extras
