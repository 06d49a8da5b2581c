// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../gossip/engine.hpp"
#include "../../../gossip/identity.hpp"
#include "../../../gossip/storage.hpp"
#include "../../../wire/codec.hpp"
#include "../../progress.hpp"
#include "../../worker_event.hpp"
#include "../../worker_options.hpp"
#include "archiver.hpp"
#include "backpressure.hpp"
#include "cut.hpp"
#include "cut_shelf.hpp"
#include "cut_store.hpp"
#include "holders.hpp"
#include "transfers.hpp"

#include <algorithm>
#include <chrono>
#include <concepts>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <utility>
#include <vector>

namespace joinery::stream::detail {

/// What one process knows of a job, what its disk has of it, and what it says of both.
///
/// State      the engine that shares the progress, the transfers beside it, the cuts, what is to be
///            written, this run's word.
/// Invariant  nothing is said to be here before it is durable. A stable cut is written down when it
///            is seen, so the certificate never falls.
/// A template, as the functions are that take one: a program that includes the header and has no
/// worker does not compile an engine.
template <std::same_as<progress> Progress>
class ledger {
public:
    using time_point = gossip::time_point;

    ledger(const gossip::identity& who, const worker_options& options, std::string version)
        : engine_(settings(who, options), who.random(0)),
          transfers_(wire::mix(who.random(0), who.started_ms), options),
          options_(options),
          backpressure_(options),
          archive_(options) {
        word_.disk = who.random(1);
        word_.version = std::move(version);
        // Until its base is known it counts nothing, and must not pass for one of the first line.
        if (!options_.from.empty()) word_.line.id = 1;
        std::set<std::string> unreadable;
        for (const gossip::stored_record& each : who.stored)
            if (!load(each)) unreadable.insert(each.name);
        for (std::string* name : {&disk_name_, &progress_name_})
            while (unreadable.contains(*name)) *name += '-'; // what cannot be read stays
        engine_.merge_local(saved_);
        know_bases();
        for (const auto& [which, cuts] : shelf_.rows())
            if (!has_progress_ && !is_live(which.line)) // which has no names
                for (const auto& [offset, each] : cuts) in_doubt_.insert(each.cut.root());
        next_disk_ = who.random(3);
        if (!disk_durable_) store_.write(disk_name_);
    }

    gossip::engine<Progress>& engine() { return engine_; }
    const gossip::engine<Progress>& engine() const { return engine_; }
    auto& transfers() { return transfers_; }
    const auto& transfers() const { return transfers_; }
    auto& archive() { return archive_; }
    const auto& archive() const { return archive_; }
    const Progress& state() const { return engine_.state(); }
    /// The progress as the disk has it.
    const Progress& saved() const { return saved_; }
    const cut_shelf& shelf() const { return shelf_; }
    crdt::replica_id self() const { return engine_.self(); }
    const worker_word& word() const { return word_; }
    bool refuses() const { return store_.refuses(); }
    /// Whether a cut may have a name that the disk knows and could not be read: it stays.
    bool in_doubt(const wire::digest& root) const { return in_doubt_.contains(root); }
    /// Who has a copy of another one's folder takes a name of its own for the disk: else two disks
    /// would count as one. For a moment a process that was restarted is there twice.
    void part_from_twin(const holders& there, time_point now) {
        const bool has_twin = std::any_of(there.all().begin(), there.all().end(), [&](auto& each) {
            return each.run < self() && each.word.disk == word_.disk;
        });
        if (!has_twin) {
            twin_since_ = (time_point::max)();
        } else if (twin_since_ == (time_point::max)()) {
            twin_since_ = now;
        } else if (next_disk_ != 0 && now >= twin_since_ + 2 * options_.patience) {
            word_.disk = std::exchange(next_disk_, 0);
            disk_durable_ = false;
            store_.write(disk_name_);
        }
    }
    /// Before that this run has no name for its disk, and says nothing.
    bool introduced() const { return disk_durable_; }

    /// Whether anything has changed since the last call.
    bool changed() { return std::exchange(changed_, false); }
    bool has_changed() const { return changed_; }
    void change() { changed_ = true; }
    /// To be called once the engine has received something. Who is there is seen at each interval.
    void note_news() {
        const wire::digest root = engine_.root();
        changed_ = changed_ || root != root_;
        root_ = root;
    }

    /// From where on a track's cuts are needed: the older one of what is stable and what is put
    /// out.
    static std::uint64_t base_of(const progress& known, const track& which) {
        return (std::min)(known.stable(which).offset, known.put(which));
    }
    std::uint64_t base_of(const track& which) const { return base_of(state(), which); }

    /// Offers a value for a key of one of the maps.
    template <class Map, class Key, class Value>
    void assign(Map progress::*map, const Key& key, const Value& value) {
        engine_.update(map, [&](auto& all, auto me) {
            return all.update(me, key, [&](auto& one, auto by) { return one.assign(by, value); });
        });
        changed_ = true;
    }

    /// Adds a text to one of the sets.
    void add(crdt::g_set<std::string> progress::*set, const std::string& text) {
        engine_.update(set, [&](auto& all, auto me) { return all.add(me, text); });
        changed_ = true;
    }

    /// The partitions of this line that have stopped for good.
    std::map<std::uint32_t, contradiction> stopped() const {
        std::map<std::uint32_t, contradiction> all;
        for (const auto& [which, why] : state().stopped.entries())
            if (which.line == word_.line) all.emplace(which.partition, *why.value());
        return all;
    }
    void stop(const track& which, const contradiction& why) {
        if (!state().stopped.contains(which)) assign(&progress::stopped, which, why);
    }

    /// Adds what an input is known by.
    void add_input(const track& which, std::uint64_t generation) {
        engine_.update(&progress::inputs, [&](auto& all, auto me) {
            return all.update(me, which,
                              [&](auto& one, auto by) { return one.add(by, generation); });
        });
        changed_ = true;
    }

    void set_line(const stream::line& line) { word_.line = line; }
    void set_done(bool done) { word_.done = done; }
    void set_idle(bool idle) { word_.idle = idle; }
    /// Says what this run is, if that is new.
    void introduce() {
        const auto* said = state().runs.find(self());
        if (said == nullptr || said->value() != std::vector{word_})
            assign(&progress::runs, self(), word_);
    }

    /// Takes a cut that was made here or elsewhere.
    void keep(cut next) {
        changed_ = true;
        const wire::digest root = next.root();
        if (const cut* other = shelf_.rival(next)) return contradict(*other, root);
        if (shelf_.add(std::move(next), false)) store_.write(record_of(root));
    }
    /// The same for a cut of a partition that is counted here.
    void keep_own(cut next) {
        backpressure_.made(next.head().track, next.offset(), now_);
        keep(std::move(next));
    }
    /// Whether a partition is to pause for its copies.
    bool is_ahead(std::uint32_t p) const { return backpressure_.pauses({word_.line, p}); }
    template <class Useless>
    void forget(const track& which, Useless useless) {
        shelf_.forget(which, useless,
                      [&](const wire::digest& root) { store_.erase(record_of(root)); });
    }

    /// Writes down what has become stable: a cut that `copies` disks have, by the word of runs that
    /// are there. Two states of one place stop a partition.
    void judge(const holders& there) {
        for (const auto& [which, claims] : there.claims()) {
            const stable_cut known = state().stable(which);
            for (const auto& each : claims) compare(which, each.claim.top);
            compare(which, known);
            // By place: the disks that have it.
            std::vector<std::pair<stable_cut, std::uint64_t>> disks;
            for (const auto& each : claims) {
                const stable_cut& top = each.claim.top;
                const std::uint64_t disk = each.by->word.disk;
                if (top <= known) continue;
                // Also who has none of a track can tell, where claims end at the same cut. Else a
                // cut line between two holders could keep it from ever being stable.
                disks.emplace_back(top, disk);
                for (const cut* next = shelf_.find(top.root);
                     next != nullptr && next->offset() > known.offset &&
                     next->offset() >= each.claim.from;
                     next = shelf_.before(*next))
                    disks.emplace_back(stable_cut{next->offset(), next->root()}, disk);
            }
            std::sort(disks.begin(), disks.end());
            disks.erase(std::unique(disks.begin(), disks.end()), disks.end());
            stable_cut best = known;
            std::size_t with = 0;
            for (std::size_t i = 0; i < disks.size(); ++i) {
                with = i != 0 && disks[i - 1].first == disks[i].first ? with + 1 : 1;
                if (with >= options_.copies) best = disks[i].first;
            }
            if (known < best) assign(&progress::certificate, which, best);
        }
        backpressure_.look(state(), there, transfers_.is_sending(), now_);
    }

    /// Whether a claim is of this history, as far as it is known here, and has the cut at `offset`.
    bool covers(const track& which, const claim& said, std::uint64_t offset) const {
        if (offset < said.from || offset > said.top.offset) return false;
        const cut* top = shelf_.find(which, said.top.offset);
        return top != nullptr && top->root() == said.top.root;
    }

    /// Says what this disk has, where that is new. promises(track) are the names of bases that it
    /// keeps.
    template <class Promises>
    void say(Promises promises) {
        std::set<track> now;
        const bool offers = store_.full() || store_.slow(options_.patience);
        for (const auto& [which, cuts] : shelf_.rows()) {
            auto has = shelf_.claimed(which, base_of(which));
            // A live job's output does not come from its cuts, so a copy may skip to an image.
            if (is_live(which.line))
                if (auto last = shelf_.claimed(which, cuts.rbegin()->first);
                    last && (!has || has->top < last->top))
                    has = std::move(last);
            if (!has && !offers) continue;
            if (!has) has.emplace();
            const stable_cut newest{cuts.rbegin()->first, cuts.rbegin()->second.cut.root()};
            if (offers && newest > has->top) has->offered = newest;
            has->names = promises(which);
            now.insert(which);
            const claim_key key{self(), which};
            const auto* said = state().claims.find(key);
            const bool known = said != nullptr && !said->value().empty() &&
                               said->value().back().top == has->top &&
                               said->value().back().offered == has->offered &&
                               said->value().back().names == has->names;
            if (!known) assign(&progress::claims, key, *has);
        }
        for (const track& which : said_)
            if (!now.contains(which)) unsay({self(), which});
        said_ = std::move(now);
    }

    /// Runs that have been gone for long are taken off the list by one of those that are there. One
    /// that was only cut off says everything again.
    void forget_runs(std::span<const gossip::peer> members, time_point now) {
        std::set<crdt::replica_id> live{self()};
        for (const gossip::peer& each : members)
            if (each.live()) live.insert(each.id);
        std::map<crdt::replica_id, time_point> gone;
        const auto note = [&](crdt::replica_id run) {
            if (!live.contains(run)) gone[run] = gone_.contains(run) ? gone_.at(run) : now;
        };
        for (const crdt::replica_id run : state().runs.keys()) note(run);
        for (const claim_key& key : state().claims.keys()) note(key.run); // came after its run went
        for (const crdt::replica_id run : state().reports.keys()) note(run);
        gone_ = std::move(gone);
        if (*live.begin() != self()) return;
        for (const auto& [run, since] : gone_) {
            if (now < since + options_.forget_after) continue;
            const auto erase = [&, id = run](auto& all, auto me) { return all.erase(me, id); };
            engine_.update(&progress::runs, erase);
            if (state().reports.contains(run)) engine_.update(&progress::reports, erase);
            for (const claim_key& key : state().claims.keys())
                if (key.run == run) unsay(key);
        }
    }

    /// Records where the input of a track began when it was first read.
    void set_origin(const track& which, std::uint64_t offset) {
        if (!state().origins.contains(which)) assign(&progress::origins, which, offset);
    }

    /// Has the progress written, at most once a second until it is done or leaves.
    void save(time_point now) {
        if (!word_.done && !is_leaving_ && now < saved_at_ + std::chrono::seconds(1)) return;
        saved_at_ = now;
        const auto same = [&](auto part) { return state().*part == saved_.*part; };
        if (!same(&progress::certificate) || !same(&progress::put_out) || !same(&progress::ends) ||
            !same(&progress::names) || !same(&progress::places) || !same(&progress::bases) ||
            !same(&progress::stopped) || !same(&progress::inputs) || !same(&progress::cut_every) ||
            !same(&progress::origins))
            store_.write(progress_name_);
    }

    void leave() {
        engine_.leave();
        is_leaving_ = true;
        save(saved_at_);
    }
    bool is_leaving() const { return is_leaving_; }

    void tick(time_point now) {
        now_ = now;
        engine_.tick(now);
        transfers_.channels().tick(engine_, now);
        take_messages(now);
        store_.tick(now);
    }
    /// To be called once the engine has received a datagram of a channel.
    void take_messages(time_point now) {
        transfers_.channels().receive(engine_, now);
        if (transfers_.receive(now)) changed_ = true;
    }
    std::optional<gossip::store_request> poll_store() {
        return store_.poll([&](const std::string& name) { return bytes_of(name); });
    }
    void stored(std::uint64_t id) {
        const bool was_full = store_.full();
        const auto name = store_.stored(id);
        if (was_full && !store_.full()) tell(worker_event_kind::store_ready);
        if (!name) return;
        if (*name == disk_name_) disk_durable_ = true;
        if (*name == progress_name_) {
            saved_ = std::move(saving_);
            know_bases();
        }
        if (const auto root = root_in(*name)) shelf_.set_durable(*root);
        changed_ = true;
    }
    void failed(std::uint64_t id) {
        const bool was_full = store_.full();
        store_.failed(id);
        if (!was_full && store_.full()) tell(worker_event_kind::store_full);
    }

    void tell(worker_event_kind kind, std::uint32_t p = 0, std::string text = {},
              const std::optional<contradiction>& evidence = {}) {
        if (events_.size() == 1024) events_.pop_front();
        events_.push_back({kind, p, std::move(text), evidence, {}});
    }
    std::optional<worker_event> poll_event() {
        if (auto from_gossip = engine_.poll_event())
            return worker_event{worker_event_kind::gossip, 0, {}, {}, std::move(*from_gossip)};
        if (events_.empty()) return std::nullopt;
        worker_event next = std::move(events_.front());
        events_.pop_front();
        return next;
    }

private:
    static gossip::config settings(const gossip::identity& who, const worker_options& options) {
        gossip::config made = gossip::config_of(who);
        // A later run of the same name has a greater number; the rest is chance.
        made.incarnation = (who.started_ms << 22U) | (who.random(2) >> 42U);
        made.interval = options.interval;
        made.max_datagram = options.max_datagram - (std::min)(who.overhead, options.max_datagram);
        made.push_bytes = 256;
        made.max_messages = 64;
        return made;
    }

    // False if the record cannot be read.
    bool load(const gossip::stored_record& each) {
        bool right = each.readable;
        if (each.name.starts_with("disk")) {
            right = right && wire::decode_nested(each.bytes, word_.disk);
            disk_durable_ = disk_durable_ || right;
        } else if (each.name.starts_with("progress")) {
            Progress known;
            right = right && wire::decode_nested(each.bytes, known, limits_for(each.bytes));
            if (right) crdt::merge(saved_, known);
            lacks_progress_ = lacks_progress_ || !right;
            has_progress_ = !lacks_progress_;
        } else if (const auto root = root_in(each.name)) {
            auto found = cut::read(each.bytes);
            right = right && found && found->root() == *root;
            if (right && shelf_.rival(*found) != nullptr)
                store_.erase(each.name);
            else if (right)
                shelf_.add(std::move(*found), true);
        } else {
            return true;
        }
        if (!right) tell(worker_event_kind::unreadable, 0, each.name);
        return right;
    }

    std::optional<std::vector<std::byte>> bytes_of(const std::string& name) {
        if (name == disk_name_) return wire::encode_nested(word_.disk);
        if (name == progress_name_) {
            saving_ = state();
            saving_.runs = {}; // these go with their runs
            saving_.claims = {};
            saving_.reports = {};
            saving_.confirmed = {}; // and the sink has these
            saving_.shards = {};
            return wire::encode_nested(saving_);
        }
        const auto root = root_in(name);
        const cut* found = root ? shelf_.find(*root) : nullptr;
        return found == nullptr ? std::nullopt : std::optional(found->all());
    }

    void know_bases() {
        word_.bases = {holders::deals_evenly};
        for (const auto& [name, chosen] : saved_.bases.entries())
            word_.bases.push_back(chosen.value()->next.id);
    }

    void compare(const track& which, const stable_cut& other) {
        const cut* mine = shelf_.find(which, other.offset);
        if (mine != nullptr && mine->root() != other.root) contradict(*mine, other.root);
    }
    void contradict(const cut& mine, const wire::digest& other) {
        stop(mine.head().track, {stop_reason::two_results, mine.head().at,
                                 (std::min)(mine.root(), other), (std::max)(mine.root(), other)});
    }

    void unsay(const claim_key& key) {
        engine_.update(&progress::claims, [&](auto& all, auto me) { return all.erase(me, key); });
    }

    gossip::engine<Progress> engine_;
    detail::transfers<gossip::basic_channels<Progress>> transfers_;
    worker_options options_;
    backpressure<> backpressure_;
    archiver<> archive_;
    cut_shelf shelf_;
    cut_store store_;
    worker_word word_;
    std::string disk_name_ = "disk"; ///< of the records that are written
    std::string progress_name_ = "progress";
    std::set<track> said_;
    std::map<crdt::replica_id, time_point> gone_;
    std::deque<worker_event> events_;
    Progress saving_; ///< on its way to the disk
    Progress saved_;
    time_point saved_at_{};
    time_point now_{};
    std::set<wire::digest> in_doubt_;
    wire::digest root_;           ///< of the progress when it was last looked at
    std::uint64_t next_disk_ = 0; ///< a name for the disk, in case it is a copy
    time_point twin_since_ = (time_point::max)();
    bool lacks_progress_ = false; ///< a record of it could not be read
    bool has_progress_ = false;
    bool disk_durable_ = false;
    bool is_leaving_ = false;
    bool changed_ = true;
};

} // namespace joinery::stream::detail
