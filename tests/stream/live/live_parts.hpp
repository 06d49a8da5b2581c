// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <crdt/or_set.hpp>
#include <extras/detail/connectors/sink/key_bytes.hpp>
#include <gossip/peer.hpp>
#include <gossip/random.hpp>
#include <gossip/storage.hpp>
#include <stream/live_source.hpp>
#include <stream/live_step.hpp>
#include <stream/step.hpp>

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

// What surrounds the workers of a simulated live job: the input, the sink and the disks.
namespace live_world {

using namespace joinery;
using namespace std::chrono_literals;
using gossip::time_point;
using std::chrono::milliseconds;
using stream::timestamp;

inline milliseconds up_to(gossip::random& chance, milliseconds most) {
    return milliseconds(chance.below(static_cast<std::uint64_t>(most.count()) + 1));
}

/// What the producer knows of a record. Only the oracle reads it.
enum class record_kind : std::uint8_t {
    punctual,  ///< less than `delay` behind every worker's clock
    straggler, ///< of any age
    wrong,     ///< in the future, by less than `ahead`
    absurd,    ///< further in the future
    bad        ///< the job throws
};

struct record {
    timestamp time;
    std::uint32_t key = 0;
    std::int64_t value = 1;
    record_kind kind = record_kind::straggler;
    std::uint64_t offset = 0;
    std::string bytes = {}; ///< "key value"
};

/// A partition of the input. It grows, and retention may remove its beginning.
struct partition {
    std::vector<record> records;
    std::uint64_t first = 0; ///< the offsets before it are removed
    bool has_ended = false;
    bool is_down = false;

    std::uint64_t end() const { return records.empty() ? 0 : records.back().offset + 1; }
    /// The first record at `offset` or later, or nullptr.
    const record* find(std::uint64_t offset) const {
        const auto at = std::ranges::lower_bound(records, offset, {}, &record::offset);
        return at == records.end() ? nullptr : &*at;
    }
    void append(record next, std::uint64_t gap = 0) {
        next.offset = end() + gap;
        next.bytes = std::to_string(next.key) + ' ' +
                     (next.kind == record_kind::bad ? "bad" : std::to_string(next.value));
        records.push_back(std::move(next));
    }
};
using input = std::vector<partition>;

/// One worker's reader. It learns of new partitions when discover() is called.
class source {
public:
    explicit source(const input& all) : all_(&all), next_(all.size()) {}

    void discover() { next_.resize(all_->size()); }
    std::uint32_t partitions() const {
        return has_no_partitions ? 0 : static_cast<std::uint32_t>(next_.size());
    }
    void seek(std::uint32_t p, std::uint64_t offset) { next_.at(p) = offset; }

    std::optional<stream::message> poll_message(std::uint32_t p) {
        const partition& from = all_->at(p);
        if (is_down(p)) return std::nullopt;
        if (next_.at(p) < from.first)
            throw stream::records_lost("retention", std::exchange(next_[p], from.first),
                                       from.first);
        const record* found = from.find(next_[p]);
        if (found == nullptr) return std::nullopt;
        next_[p] = found->offset + 1;
        return stream::message{found->offset, found->bytes, {}, found->time};
    }
    bool caught_up(std::uint32_t p) const {
        return !is_down(p) && next_.at(p) >= all_->at(p).end();
    }
    bool ended(std::uint32_t p) const { return all_->at(p).has_ended && caught_up(p); }

    bool is_unreachable(std::uint32_t p) const { return is_down(p); }

    bool has_no_partitions = false; ///< as before its server has answered
    bool is_cut_off = false;        ///< from all partitions

private:
    bool is_down(std::uint32_t p) const { return is_cut_off || all_->at(p).is_down; }

    const input* all_;
    std::vector<std::uint64_t> next_;
};

struct row {
    std::uint64_t hits = 0;
    std::int64_t sum = 0;

    friend bool operator==(const row&, const row&) = default;
};
using rows = std::map<std::uint32_t, row>; ///< by key

/// An output of either job.
struct output {
    timestamp start;
    timestamp end;
    live_world::rows rows;
    std::vector<std::uint64_t> offsets; ///< of the records, for an append-only table
    crdt::or_set<std::uint32_t> keys;   ///< a delta
    double p99 = 0;                     ///< of the values of the last row
    double distinct = 0;
};

struct commit : stream::live_step<output> {
    std::size_t writer = 0;
    std::uint32_t version = 0; ///< of the writer's job
    bool is_live = true;
    time_point landed{};
};

/// A compare-and-set on one key for each slot, with the output in the same write. A request lands
/// whether or not its writer still waits for it.
class sink {
public:
    /// Chances are per mille.
    struct faults {
        milliseconds delay = 5ms;     ///< at most, each way
        std::uint32_t failure = 0;    ///< the request never lands
        std::uint32_t lost_reply = 0; ///< it lands, and its writer sees a failure
        std::uint32_t overdue = 0;    ///< it lands up to 3 s after its writer has seen a failure
    };
    struct reply {
        time_point arrives;
        std::optional<stream::sink_key> key; ///< none: a failure
    };

    explicit sink(std::uint64_t seed) : chance_(seed) {}

    /// The reply is complete once it arrives. Its writer is taken for dead when it drops it.
    std::shared_ptr<const reply> send(commit step, time_point now) {
        time_point lands = now + up_to(chance_, chances.delay);
        auto answer = std::make_shared<reply>(reply{lands + up_to(chance_, chances.delay), {}});
        if (step.writer == cut_off || (step.slot.is_shard() && refuses_shards) ||
            chance_.chance(chances.failure, 1000)) {
            ++counters["sink failures"];
            return answer;
        }
        const bool is_commit = step.kind == stream::step_kind::commit;
        const bool is_overdue = is_commit && chance_.chance(chances.overdue, 1000);
        const bool is_lost = is_commit && chance_.chance(chances.lost_reply, 1000);
        if (is_overdue) lands = answer->arrives + 1ms + up_to(chance_, 3s);
        pending_.emplace(lands, request{std::move(step), answer, is_overdue, is_lost});
        return answer;
    }

    /// Lands all requests that are due.
    void advance(time_point now) {
        while (!pending_.empty() && pending_.begin()->first <= now) {
            auto next = pending_.extract(pending_.begin());
            next.mapped().step.landed = next.key();
            land(next.mapped());
        }
    }

    /// A step of a job that is not live. False if it has to fail, as once the key is live.
    template <class Changes>
    bool write(const stream::step<Changes>& next, commit step) {
        stream::sink_key& key = keys[step.slot];
        std::optional<stream::step_key> last;
        if (!key.empty()) {
            wire::reader r(key);
            last = extras::detail::get_key(r);
            if (!r.ok()) return false;
        }
        const stream::step_verdict verdict = stream::judge(last, next);
        if (verdict != stream::step_verdict::take) return verdict == stream::step_verdict::had;
        wire::writer w;
        extras::detail::put_key(w, next.key);
        step.from = key;
        step.to = key = w.take();
        log.push_back(std::move(step));
        return true;
    }

    faults chances;
    std::optional<std::size_t> cut_off; ///< a worker that does not reach the sink
    bool refuses_shards = false;
    std::map<stream::sink_slot, stream::sink_key> keys;
    std::vector<commit> log; ///< what it has taken, in order
    std::map<std::string, std::uint64_t> counters;

private:
    struct request {
        commit step;
        std::weak_ptr<reply> answer;
        bool is_overdue = false;
        bool is_lost = false;
    };

    void land(request& next) {
        stream::sink_key& key = keys[next.step.slot];
        const auto answer = next.answer.lock();
        if (next.step.kind == stream::step_kind::commit) {
            if (next.is_overdue) ++counters["overdue commits"];
            if (key == next.step.from) {
                if (next.is_lost)
                    ++counters["lost replies"];
                else if (!answer && !next.is_overdue)
                    ++counters["commits of dead writers"];
                key = next.step.to;
                log.push_back(std::move(next.step));
            } else if (key != next.step.to) {
                ++counters[next.step.slot.is_shard() ? "refused windows" : "refused steps"];
            }
        }
        if (answer && !next.is_overdue && !next.is_lost) answer->key = key;
    }

    gossip::random chance_;
    std::multimap<time_point, request> pending_;
};

/// What is durable. Writes that are under way belong to the process and end with it.
struct disk {
    std::map<std::string, std::vector<std::byte>> records;
    bool is_full = false;

    std::vector<gossip::stored_record> all() const {
        std::vector<gossip::stored_record> found;
        found.reserve(records.size());
        for (const auto& [name, bytes] : records) found.push_back({name, bytes, 0, true});
        return found;
    }
    std::size_t bytes() const {
        std::size_t sum = 0;
        for (const auto& [name, each] : records) sum += each.size();
        return sum;
    }
};

} // namespace live_world
