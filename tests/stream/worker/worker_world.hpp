// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <crdt/g_counter.hpp>
#include <crdt/g_map.hpp>
#include <gossip/random.hpp>
#include <stream/worker.hpp>
#include <testing/network.hpp>

#include <algorithm>
#include <array>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <cstring>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <span>
#include <stdexcept>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

// Workers in a simulated network, each with a disk that loses what it had not yet written, a shared
// input, and a sink that compares what comes out with a plain count of the input.
namespace worker_world {

using namespace joinery;
using gossip::time_point;
using std::chrono::milliseconds;

struct word_count {
    using batch = std::map<std::string, std::uint64_t>;
    using totals = crdt::g_map<std::string, crdt::g_counter>;

    std::string version = "1";
    std::uint64_t weight = 1; ///< of a word

    void process(batch& words, std::string_view word) const {
        words[std::string(word)] += weight;
        if (word == "bad") throw std::runtime_error("no word");
    }
    static totals fold(const batch& words, crdt::replica_id actor, const totals& before) {
        if (words.contains("unfoldable")) throw std::runtime_error("no sum");
        totals change;
        for (const auto& [word, n] : words) {
            const auto* known = before.find(word);
            crdt::g_counter count = known != nullptr ? *known : crdt::g_counter{};
            crdt::merge(change, totals::lift(word, count.increment(actor, n)));
        }
        return change;
    }
};
using worker = stream::worker<word_count>;
using input = std::vector<std::vector<std::string>>; ///< partition -> records
using counts = std::map<std::string, std::uint64_t>;

inline counts plain(const word_count::totals& all) {
    counts made;
    for (const auto& [word, n] : all.entries()) made[word] = static_cast<std::uint64_t>(n.value());
    return made;
}
inline counts counted(const std::vector<std::string>& records, std::size_t from, std::size_t to,
                      std::uint64_t weight = 1) {
    counts made;
    for (std::size_t i = from; i < to; ++i)
        if (records[i] != "bad") made[records[i]] += weight;
    return made;
}

/// Takes each step once, and says what was wrong.
struct sink {
    struct partition {
        std::optional<stream::step_key> last;
        counts all;
    };
    /// What a version of the job counts, and from where in each partition.
    struct version {
        std::uint64_t weight = 1;
        std::map<std::uint32_t, stream::step_key> begins;
    };
    struct tally {
        std::size_t to = std::string::npos;
        counts all;
    };
    std::map<std::uint32_t, partition> partitions;
    std::map<std::uint32_t, version> lines{{0, {}}};
    std::map<std::pair<std::uint32_t, std::uint32_t>, tally> tallies; ///< of a line and partition
    std::uint64_t repeated = 0;
    std::uint64_t refused = 0; ///< of older lines
    std::string wrong;

    std::uint64_t begin_of(std::uint32_t line, std::uint32_t p) const {
        const auto& begins = lines.at(line).begins;
        return begins.contains(p) ? begins.at(p).at.offset : 0;
    }
    /// The count up to there goes on from the last one.
    const counts& expected(std::uint32_t line, const std::vector<std::string>& records,
                           std::uint32_t p, std::size_t up_to) {
        const version& how = lines.at(line);
        tally& known = tallies[{line, p}];
        if (known.to > up_to) {
            const std::size_t begin = begin_of(line, p);
            known = {begin, {}};
            if (begin != 0) known.all = expected(how.begins.at(p).line.number, records, p, begin);
        }
        for (const auto& [word, n] : counted(records, known.to, up_to, how.weight))
            known.all[word] += n;
        known.to = up_to;
        return known.all;
    }

    void write(const worker::step& next, const input& records) {
        partition& at = partitions[next.key.partition];
        if (!lines.contains(next.key.line.number)) {
            wrong = "a version that nobody began";
            return;
        }
        const auto verdict = stream::judge(at.last, next);
        if (verdict == stream::step_verdict::had) {
            ++repeated;
            return;
        }
        if (verdict == stream::step_verdict::older_line) {
            ++refused;
            return;
        }
        if (verdict != stream::step_verdict::take) {
            wrong = "verdict " + std::to_string(static_cast<int>(verdict));
            return;
        }
        // Each word of the step, and no other, with what it has come to.
        const auto& here = records[next.key.partition];
        if (next.key.at.offset > here.size()) {
            wrong = "more than there is";
            return;
        }
        const counts& all =
            expected(next.key.line.number, here, next.key.partition, next.key.at.offset);
        counts changes;
        for (const auto& [word, n] : counted(here, next.from.at.offset, next.key.at.offset))
            changes[word] = all.at(word);
        if (plain(next.changes) != changes)
            wrong = "other counts at " + std::to_string(next.key.at.offset);
        for (const auto& [word, n] : changes) at.all[word] = n;
        at.last = next.key;
    }
};

struct disk {
    std::map<std::string, std::vector<std::byte>> records;
    struct write {
        gossip::store_request what;
        time_point done;
    };
    std::vector<write> waiting;
    bool full = false;
    bool stuck = false;                                  ///< writes take for ever
    std::map<std::string, std::vector<std::byte>> older; ///< what keep() has found
    void keep() { older = records; }

    std::vector<gossip::stored_record> all() const {
        std::vector<gossip::stored_record> found;
        for (const auto& [name, bytes] : records) found.push_back({name, bytes, 0, true});
        return found;
    }
};

struct world {
    input records;
    sink out;
    std::vector<disk> disks;
    std::map<std::size_t, input> other_records; ///< what single workers see instead
    std::vector<std::uint64_t> generations; ///< of the partitions, for those who start from now on
    gossip::random chance{1};
};

/// What testing::network runs: a worker with its loop around it.
class node {
public:
    node(world& all, std::size_t self, const gossip::identity& who,
         const stream::worker_options& options, word_count job)
        : all_(&all), self_(self), worker_(who, options, std::move(job)) {
        for (std::size_t p = 0; p < all.generations.size(); ++p)
            worker_.expect_input(static_cast<std::uint32_t>(p), all.generations[p]);
    }

    worker& it() { return worker_; }
    const worker& it() const { return worker_; }

    gossip::receipt receive(const std::string& from, std::span<const std::byte> datagram,
                            time_point now) {
        return worker_.receive(from, datagram, now);
    }
    auto poll_outgoing(std::span<std::byte> buffer) { return worker_.poll_outgoing(buffer); }
    time_point next_deadline() const { return std::min(worker_.next_deadline(), busy_); }

    void tick(time_point now) {
        worker_.tick(now);
        if (now < busy_) return;
        busy_ = now + milliseconds(2);
        while (const auto start = worker_.poll_start()) at_[start->partition] = start->begin;
        for (const std::uint32_t p : worker_.partitions()) feed(p);
        for (const auto& step : worker_.poll_stable()) all_->out.write(step, all_->records);
        write(now);
        while (const auto event = worker_.poll_event()) note(*event);
    }

    std::map<stream::worker_event_kind, int> events;
    std::set<std::string> named; ///< bases that a new version can begin from

private:
    void note(const stream::worker_event& event) {
        if (event.kind == stream::worker_event_kind::gossip) return;
        ++events[event.kind];
        if (event.kind == stream::worker_event_kind::base_named) named.insert(event.text);
    }

    void feed(std::uint32_t p) {
        const auto other = all_->other_records.find(self_);
        const auto& records =
            (other == all_->other_records.end() ? all_->records : other->second)[p];
        auto& here = worker_.at(p);
        std::uint64_t& next = at_[p];
        for (int i = 0; i < 3 && next < records.size() && !worker_.full(p); ++i, ++next)
            if (here.takes(next)) here.process(next, records[next]);
        if (next >= records.size()) here.end();
    }

    void write(time_point now) {
        disk& mine = all_->disks[self_];
        while (auto next = worker_.poll_store())
            mine.waiting.push_back({std::move(*next), now + milliseconds(all_->chance.below(20))});
        std::erase_if(mine.waiting, [&](const disk::write& each) {
            if (each.done > now || mine.stuck) return false;
            if (each.what.what == gossip::store_request::kind::erase) {
                mine.records.erase(each.what.name);
            } else if (mine.full) {
                worker_.failed(each.what.id);
                return true;
            } else {
                mine.records[each.what.name] = each.what.bytes;
            }
            worker_.stored(each.what.id);
            return true;
        });
    }

    world* all_;
    std::size_t self_;
    worker worker_;
    time_point busy_{};
    std::map<std::uint32_t, std::uint64_t> at_;
};

/// A cluster that counts one input.
class cluster {
public:
    cluster(std::uint64_t seed, std::size_t workers, input records,
            const stream::worker_options& options)
        : chance_(seed), options_(options), network_(seed) {
        all_->chance = gossip::random(seed + 1);
        all_->records = std::move(records);
        all_->disks.resize(workers);
        options_.partitions = static_cast<std::uint32_t>(all_->records.size());
        for (std::size_t i = 0; i < workers; ++i) network_.add(address(i), make(i));
    }

    static std::string address(std::size_t i) { return "node" + std::to_string(i); }

    void kill(std::size_t i) {
        network_.stop(i);
        all_->disks[i].waiting.clear();
    }
    void start(std::size_t i) { network_.restart(i, make(i)); }
    /// From now on workers start with another version of the job.
    void deploy(word_count job, const std::string& from) {
        job_ = std::move(job);
        options_.from = from;
    }
    void lose_disk(std::size_t i) { all_->disks[i] = {}; }
    /// The disk has what it had at its last keep().
    void set_back(std::size_t i) {
        all_->disks[i].records = all_->disks[i].older;
        all_->disks[i].waiting.clear();
    }
    /// Those who start from now on have another time.
    void turn_clock(std::int64_t ms) { started_at_ += static_cast<std::uint64_t>(ms); }
    stream::worker_options& options() { return options_; }

    /// Whether a worker says that a new version can begin from the base.
    bool named(const std::string& name) const {
        for (std::size_t i = 0; i < network_.size(); ++i)
            if (network_.running(i) && network_.engine(i).named.contains(name)) return true;
        return false;
    }
    /// From now on workers start with another version, which begins from a base. False if it is not
    /// known yet that it can.
    bool deploy_from(const std::string& name, word_count job) {
        for (std::size_t i = 0; i < network_.size(); ++i) {
            if (!network_.running(i) || !network_.engine(i).named.contains(name)) continue;
            const stream::progress& known = network_.engine(i).it().state();
            const sink::version next{job.weight, begins_of(known, name)};
            if (known.base(name)->next.number != latest_ + 1) return false; // by an older one
            all_->out.lines[++latest_] = next;
            deploy(std::move(job), name);
            return true;
        }
        return false;
    }

    bool finished() const {
        for (std::size_t i = 0; i < network_.size(); ++i)
            if (network_.running(i) && !network_.engine(i).it().finished()) return false;
        return true;
    }

    world& all() { return *all_; }
    testing::network<node>& net() { return network_; }

    /// Whether everything was put out, exactly.
    std::string judge() const {
        if (!all_->out.wrong.empty()) return all_->out.wrong;
        for (std::size_t i = 0; i < network_.size(); ++i)
            for (const auto& [which, why] : network_.engine(i).it().state().stopped.entries())
                return "stopped " + std::to_string(static_cast<int>(why.value()->why)) + " at " +
                       std::to_string(why.value()->at.offset);
        for (std::uint32_t p = 0; p < all_->records.size(); ++p) {
            const auto& records = all_->records[p];
            if (records.empty()) continue;
            const auto at = all_->out.partitions.find(p);
            if (at == all_->out.partitions.end()) return "nothing of " + std::to_string(p);
            if (at->second.last->at.offset != records.size())
                return "not all of " + std::to_string(p);
        }
        return {};
    }

private:
    static std::map<std::uint32_t, stream::step_key> begins_of(const stream::progress& known,
                                                               const std::string& name) {
        std::map<std::uint32_t, stream::step_key> begins;
        for (const stream::step_key& each : known.base(name)->begins) begins[each.partition] = each;
        return begins;
    }

    node make(std::size_t i) {
        gossip::identity who;
        who.name = who.address = address(i);
        if (all_->disks.size() > 1 && (i != 0 || started_ >= all_->disks.size()))
            who.seeds = {address(i == 0 ? 1 : 0)};
        for (std::size_t at = 0; at < who.entropy.size(); at += 8) {
            const std::uint64_t bits = chance_.next();
            std::memcpy(who.entropy.data() + at, &bits, 8);
        }
        who.started_ms = started_at_ + ++started_;
        who.stored = all_->disks[i].all();
        return {*all_, i, who, options_, job_};
    }

    std::unique_ptr<world> all_ = std::make_unique<world>();
    gossip::random chance_;
    stream::worker_options options_;
    word_count job_;
    testing::network<node> network_;
    std::uint64_t started_ = 0;
    std::uint64_t started_at_ = 1'000'000'000;
    std::uint32_t latest_ = 0; ///< line
};

inline input words(std::uint64_t seed, std::size_t partitions, std::size_t most) {
    gossip::random chance(seed);
    input made(partitions);
    for (auto& records : made)
        for (std::uint64_t n = chance.below(most + 1); n != 0; --n)
            records.push_back("w" + std::to_string(chance.below(40)));
    return made;
}

} // namespace worker_world
