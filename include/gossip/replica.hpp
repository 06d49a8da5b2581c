// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../crdt/entries.hpp"
#include "../crdt/replica_id.hpp"
#include "../wire/codec.hpp"
#include "changes.hpp"
#include "config.hpp"
#include "detail/durable/catch_up.hpp"
#include "detail/durable/journal.hpp"
#include "detail/durable/numbered.hpp"
#include "detail/durable/promises.hpp"
#include "detail/durable/quorums.hpp"
#include "detail/durable/received_log.hpp"
#include "detail/durable/recovery.hpp"
#include "detail/durable/snapshot_writer.hpp"
#include "engine.hpp"
#include "event.hpp"
#include "feed.hpp"
#include "identity.hpp"
#include "peer.hpp"
#include "random.hpp"
#include "statistics.hpp"
#include "storage.hpp"
#include "ticket.hpp"

#include <algorithm>
#include <concepts>
#include <cstddef>
#include <cstdint>
#include <exception>
#include <new>
#include <optional>
#include <span>
#include <stdexcept>
#include <string>
#include <string_view>
#include <type_traits>
#include <utility>
#include <vector>

namespace joinery::gossip {

/// The rules of a replica; tests drop one after the other.
struct replica_rules {
    static constexpr bool tells_what_is_stored = true; ///< and nothing else
    static constexpr bool asks_first = true;           ///< what others know of it, after a start
    static constexpr bool heeds_news = true; ///< that somebody knows more of it than it does
    static constexpr bool renames = true;    ///< what it wrote before it heard of that
    static constexpr std::uint64_t least_log = 64 * 1024; ///< bytes before a new one is begun
};

/// An engine whose updates survive crashes, and which never uses a dot twice, whatever has happened
/// to its disk. It has no I/O; the program around it does these, in any order and at any time:
///
///     replica.receive(from, datagram, now);
///     replica.tick(now);                                              // at next_deadline()
///     while (auto out = replica.poll_outgoing(buffer)) send(out->to, buffer.first(out->size));
///     while (auto write = replica.poll_store()) disk.push(*write);    // later stored(), failed()
///     while (auto event = replica.poll_event()) log(*event);
///
/// State      an engine; the journal of all changes; until the first answer after a start, what
///            was found on the disk, and what was written since.
/// Invariant  nobody is told of an update before it is stored. A replica that starts under the id
///            that it had asks what others know of that before it tells anything; if they know more
///            than it does, it goes on under a new id.
/// Cost       as an engine; an update, own or received, is logged once; a snapshot when the log is
///            as long as the last one, of a large state in pieces, one for each write.
/// Source     riak_kv#679, and output commit: Strom and Yemini 1985.
template <class State, class Rules = replica_rules>
class replica {
    static_assert(crdt::replicated<crdt::checked_lattice<State>>);
    using shared = detail::numbered<State>;

public:
    /// Takes over what `who.stored` has; `settings` are config_of(who), changed as one likes.
    /// Throws wire::decode_error if the disk has values that this version of the program does not
    /// know: nothing is changed then; and std::invalid_argument as an engine.
    explicit replica(const identity& who) : replica(who, config_of(who)) {}
    replica(const identity& who, config settings)
        : replica(who, settings,
                  detail::recovery<State>(settings.name, who.stored, settings.limits)) {}

    const State& state() const { return content().state; }
    /// The id that it writes under now.
    crdt::replica_id self() const { return id_; }

    /// Either f(State&, replica_id), which makes exactly one mutator call and returns its delta; or
    /// f(changes<State>&), whose changes travel as one. What f has changed before it throws stands.
    template <class F>
    ticket update(F f) {
        const auto other = [&] { return new_id(peers().stats.bytes_in); };
        std::exception_ptr thrown;
        const ticket made = write(
            thrown, [&](State& state) { return detail::run_update(f, state, id_, other, thrown); });
        if (thrown) std::rethrow_exception(thrown);
        return made;
    }
    /// One change of one field.
    template <class Field, class F>
    ticket update(Field State::*field, F f) {
        static_assert(detail::returns_delta<F, Field>);
        return update([&](State& state, crdt::replica_id id) {
            State delta{};
            delta.*field = f(state.*field, id);
            return delta;
        });
    }

    /// The last update that has changed something, also if its function has thrown.
    ticket latest() const { return latest_; }

    /// Whether the update is there. To know it of others they have to be asked, which begins with
    /// the first call.
    bool acknowledged(ticket of, by whom) {
        if (of.update == 0) return true;
        if (of.update > journal_.stored()) return false;
        if (whom == by::here) return true;
        if (whom == by::another) return quorums_.another.reached(of.update, of.item);
        if (quorums_.others_for_majority() == 0) return true;
        return (whom == by::majority ? quorums_.majority : quorums_.disks)
            .reached(of.update, of.item);
    }

    /// Whether this process has everything that another member had at some moment after its start.
    /// Once true, it stays true. That member has to be the best witness among those it reaches: one
    /// that has caught up, else one that started with a stored state. Members that started empty
    /// count only when all of identity.expect are there; without that number, as many as there are
    /// seeds, or after 300 intervals any. A process that awaits nobody else is caught up.
    bool caught_up() const { return engine_.core_.behind == 0; }

    /// The state as wire::encode writes it. Takes one pass over the state.
    std::vector<std::byte> snapshot() const { return wire::encode(state()); }

    /// See engine::changes_since.
    feed<State> changes_since(feed_cursor& cursor) const {
        auto all = engine_.changes_since(cursor);
        return {std::move(all.delta.state), all.lost};
    }
    /// Keeps the latest changes from now on, as config.feed_bytes does, unless they are kept.
    void keep_changes(std::size_t bytes) {
        if (!local().recent.keeps()) local().recent = {bytes, draw()};
    }
    /// The cursor that has seen all changes so far.
    feed_cursor feed_end() const { return {local().recent.end()}; }
    /// As changes_since, but calls f(State) for each change in order. False, and no call, if some
    /// are missing.
    template <class F>
    bool for_each_change(feed_cursor& cursor, F f) const {
        const auto& log = local().recent;
        return log.read(std::exchange(cursor.position, log.end()), [&](detail::bytes_view bytes) {
            wire::reader r(bytes, detail::limits_of_own_bytes(peers().settings.limits));
            shared delta{};
            wire::get(r, delta);
            f(std::move(delta.state));
        });
    }

    /// See engine::receive.
    receipt receive(std::string_view from, std::span<const std::byte> datagram,
                    time_point now) noexcept {
        const receipt made = engine_.receive(from, datagram, now);
        if (!is_message(datagram)) attend();
        return made;
    }
    void tick(time_point now) noexcept {
        engine_.tick(now);
        attend(true);
    }
    time_point next_deadline() const noexcept {
        const auto& clock = peers().members.self.clock;
        time_point own = received_.next_deadline(local().received, journal_);
        if (quorums_.is_due() && start_.empty()) own = clock.now();
        return (std::min)(engine_.next_deadline(), clock.outside((std::max)(own, clock.now())));
    }
    std::optional<outgoing> poll_outgoing(std::span<std::byte> buffer) {
        return engine_.poll_outgoing(buffer);
    }
    std::optional<event> poll_event() { return engine_.poll_event(); }

    /// See engine::seal. Messages wait neither for the disk nor for the first answer after a start.
    std::optional<outgoing> seal(crdt::replica_id to, std::span<const std::byte> bytes,
                                 std::span<std::byte> buffer) {
        return engine_.seal(to, bytes, buffer);
    }
    std::size_t room(crdt::replica_id to) { return engine_.room(to); }
    void search_path(crdt::replica_id to) { engine_.search_path(to); }
    std::optional<application_message> poll_message() { return engine_.poll_message(); }

    /// The next write; see store_request.
    std::optional<store_request> poll_store() {
        // A piece can hold half of a received delta, so all of that is logged before it.
        if (journal_.wants_piece() ||
            (journal_.may_begin_pieces() && snapshots_.is_large(journal_, Rules::least_log)))
            received_.flush(local().received, journal_, peers().now());
        return snapshots_.poll(journal_, name(), {id_, run_}, content(), Rules::least_log);
    }
    /// A write is durable; `born` is when the file was born, in nanoseconds, 0 if that is not
    /// known.
    void stored(std::uint64_t id, std::uint64_t born = 0) {
        journal_.done(id, born);
        release();
        attend();
        if (std::exchange(full_, false)) peers().tell(event_kind::store_ready);
    }
    /// A write has failed. It is asked for again in a while.
    void failed(std::uint64_t id) {
        journal_.failed(id);
        ++failures_;
        if (!std::exchange(full_, true)) peers().tell(event_kind::store_full);
    }

    /// Says goodbye and saves; once nothing is left to poll, the program can end.
    void leave() {
        engine_.leave();
        save_all();
    }
    /// See engine: says goodbye once another member has everything, or after this time.
    void leave(duration within) {
        engine_.leave(within);
        save_all();
    }
    /// Replaces the seeds and greets the new ones. Members stay members.
    void set_seeds(std::vector<std::string> seeds) { engine_.set_seeds(std::move(seeds)); }
    /// See engine::set_address.
    announcement set_address(const std::string& address) { return engine_.set_address(address); }
    std::vector<peer> members() const { return engine_.members(); }
    std::size_t live_count() const { return engine_.live_count(); }
    /// How far this replica is behind each live peer.
    std::vector<lag> lags() { return engine_.lags(); }
    gossip::statistics statistics() const {
        auto all = engine_.statistics();
        all.replica = replica_statistics{.snapshots = journal_.snapshots(),
                                         .store_failures = failures_,
                                         .caught_up = caught_up(),
                                         .store_failing = full_,
                                         .majority_overdue = quorums_.is_overdue(),
                                         .unstored_entries = journal_.entries() - journal_.stored(),
                                         .log_bytes = journal_.log_bytes(),
                                         .snapshot_bytes = journal_.snapshot_bytes()};
        return all;
    }
    /// See engine: two replicas are equal if both digests are.
    wire::digest root() const { return engine_.root(); }
    wire::digest context_digest() const { return engine_.context_digest(); }
    crdt::stamp_t next_stamp(std::uint64_t wall_ms) { return engine_.next_stamp(wall_ms); }
    void observe_wall(std::uint64_t ms) { engine_.observe_wall(ms); }

private:
    static constexpr std::size_t asked_at_once = 8;

    replica(const identity& who, config settings, detail::recovery<State> found)
        : chance_(wire::mix(wire::mix(who.random(0), who.random(1)), who.started_ms)),
          run_((std::max)(who.started_ms << 22U | (draw() & 0x3fffffU), found.run + 1)),
          engine_(for_run(std::move(settings), run_), wire::mix(who.random(2), who.random(3))),
          journal_(found.take_disk()),
          snapshots_(std::move(found.kept), std::move(found.moved_logs)),
          quorums_(who.expect, std::move(found.members)),
          may_store_members_(found.may_store_members),
          catch_up_(engine_.core_, who.expect, found.content.state == State{}) {
        engine_.core_.listens = local().received.keeps = true;
        engine_.begin_with(std::move(found.content));
        if (found.doubt.empty()) {
            id_ = start_id_ = found.id;
            start_number_ = number_ = content().number_of(id_);
            if (Rules::asks_first) {
                peers().reticent = true;
                start_ = who.stored;
                question_ = draw() | 1U;
            }
            if (journal_.needs_renewal())
                journal_.renew(draw());
            else
                add_start();
        } else {
            id_ = new_id(root().lo);
            journal_.renew(draw());
            if (found.found) peers().tell(event_kind::new_incarnation).names = {found.doubt};
        }
        hold_back();
    }

    static config for_run(config settings, std::uint64_t run) {
        settings.incarnation = run;
        return settings;
    }

    detail::peer_table& peers() { return engine_.core_.peers; }
    const detail::peer_table& peers() const { return engine_.core_.peers; }
    detail::indexed_state<shared>& local() { return engine_.local_.local; }
    const detail::indexed_state<shared>& local() const { return engine_.local_.local; }
    void changed() { engine_.core_.merger.changed(engine_.core_.with(engine_.local_)); }
    const shared& content() const { return local().state(); }
    const std::string& name() const { return peers().settings.name; }

    std::uint64_t draw() { return chance_.next(); }
    /// Where a machine was copied with its memory, what has happened since tells the two apart.
    crdt::replica_id new_id(std::uint64_t happened) {
        const auto told = static_cast<std::uint64_t>(peers().now().time_since_epoch().count());
        return crdt::replica_id::of(name(), wire::mix(wire::mix(draw(), happened), told));
    }

    /// What is sent from now on waits for the entries so far. Received ones are no reason for that.
    void hold_back() {
        own_entry_ = journal_.entries();
        release();
    }
    void release() {
        if (Rules::tells_what_is_stored) peers().queue().hold_back(own_entry_, journal_.stored());
    }

    ticket write(std::exception_ptr& thrown, detail::function_ref<State(State&)> f) {
        shared delta{};
        bool changed = false;
        const crdt::replica_id former = id_;
        const auto mutate = [&](shared& all) { return shared{f(all.state), {}}; };
        const auto number = [&](shared& all, shared& made) {
            if (made.state == State{}) return;
            changed = true;
            made.numbers = all.numbers_in(made.state, id_, id_ == former ? number_ + 1 : 1);
            all.numbers.merge(made.numbers);
        };
        try {
            delta = engine_.apply(id_, mutate, number, thrown);
            if (id_ != former) take_up_id(0, "others claim all numbers of the former id");
            if (!changed) {
                ++peers().stats.bottom_deltas;
                return {};
            }
            number_ = (std::max)(number_, delta.numbers.get(id_));
            journal_.add(detail::log_entry::update, wire::encode_nested(delta));
        } catch (const std::bad_alloc&) {
            if (changed) journal_.lose(); // a snapshot will have it
            hold_back();
            throw;
        }
        hold_back();
        ++peers().stats.updates;
        latest_ = {journal_.entries(), engine_.core_.dissemination.next_sequence};
        if (start_.empty())
            spread(std::move(delta));
        else
            crdt::merge(untold_, delta);
        return latest_;
    }
    /// Each part of it gets the numbers that it needs.
    void spread(shared delta) {
        delta.numbers = {};
        engine_.local_.spread(delta);
        changed();
    }

    void add_start() {
        journal_.add(detail::log_entry::start, detail::log_start{id_, run_}.encoded());
    }
    /// The log of a large state is completed, which is quicker than a snapshot.
    void save_all() {
        if (snapshots_.is_large(journal_, Rules::least_log))
            received_.flush(local().received, journal_, peers().now());
        else if (!journal_.saves())
            journal_.save(draw());
    }

    /// Takes in what others have said of this replica, and answers what they have asked.
    void attend(bool ticks = false) noexcept {
        try {
            for (const auto& said : std::exchange(engine_.core_.words, {})) {
                if (said.nonce != 0 && said.nonce == question_) take_answer(said.number);
                const detail::member* from = peers().find(said.from);
                if (from == nullptr || from->known.name == name()) continue;
                quorums_.hear(said, from->known.name);
            }
            // A new id is logged before the news that it is due to, or a restart would miss that.
            const std::uint64_t known = content().number_of(id_);
            if (Rules::heeds_news && start_.empty() && known > number_) begin_new_life(known);
            const bool is_turn = ticks && peers().now() >= next_turn_;
            if (is_turn) take_turn();
            if (is_turn || roster_seen_ != peers().roster().changes()) follow_members();
            catch_up_.attend(engine_.core_, engine_.local_, is_turn);
            quorums_.settle(peers(), is_turn);
            if (start_.empty()) // untold updates are no items yet
                quorums_.ask(engine_.core_, engine_.local_, id_, journal_.entries(), chance_,
                             is_turn);
            for (const auto& each : std::exchange(engine_.core_.requests, {})) promises_.add(each);
            const auto log = [&] {
                return received_.write(local().received, journal_, peers().now());
            };
            promises_.keep(engine_.core_, journal_.stored(), log);
            if (peers().now() >= received_.next_deadline(local().received, journal_)) log();
        } catch (...) {
            ++peers().stats.out_of_memory;
        }
    }

    /// The first answer to this start.
    void take_answer(std::uint64_t known) {
        question_ = 0;
        if (Rules::heeds_news && known > start_number_) {
            id_ = new_id(root().lo);
            if (Rules::renames)
                move_untold(start_id_);
            else
                add_start();
            peers().tell(event_kind::new_incarnation, known).names = {
                "others know " + std::to_string(known) + " updates, the disk had " +
                std::to_string(start_number_)};
        }
        start_ = {};
        peers().reticent = false;
        if (!(untold_ == shared{})) spread(std::exchange(untold_, {}));
        changed();
        engine_.core_.dissemination.hurry(peers());
    }
    /// What was written since the start becomes the work of the new id, and what the disk had
    /// stays.
    void move_untold(crdt::replica_id old) {
        shared all = detail::recovery<State>(name(), start_, peers().settings.limits).content;
        untold_ = crdt::renamed(untold_, all, old, id_);
        crdt::merge(all, untold_);
        local().assign(std::move(all));
        number_ = content().number_of(id_);
        snapshots_.note_moved(journal_);
        journal_.renew(draw());
        hold_back();
    }
    /// Another life of this replica has been told of, after this one has spoken.
    void begin_new_life(std::uint64_t known) {
        peers().tell(event_kind::writes_in_doubt, known);
        id_ = new_id(root().lo);
        take_up_id(known, "another life of this replica was met");
    }
    /// The id is new.
    void take_up_id(std::uint64_t known, std::string why) {
        number_ = 0;
        add_start();
        hold_back();
        peers().note_new_id(std::move(why), known);
    }

    void follow_members() {
        roster_seen_ = peers().roster().changes();
        if (!quorums_.follows_members()) return;
        shared gone{};
        gone.numbers = detail::electorate::goodbyes(peers().roster(), content().numbers);
        crdt::report found;
        if (start_.empty() && !(gone == shared{})) local().merge(gone, found);
        const std::size_t most = peers().settings.max_peers;
        if (quorums_.members.follow(peers().roster(), content().numbers, name(), most) &&
            may_store_members_)
            journal_.put_aside(detail::electorate::record_name, quorums_.members.encoded());
    }

    void take_turn() {
        next_turn_ = peers().now() + peers().settings.interval;
        journal_.tick();
        if (journal_.needs_renewal()) journal_.renew(draw());
        if (question_ != 0)
            for (const auto to : engine_.core_.dissemination.some(peers(), asked_at_once))
                peers().send(*peers().find(to),
                             detail::about_me_message{question_, start_id_, 1, 0});
        if (journal_.is_save_due(Rules::least_log)) journal_.save(draw());
    }

    random chance_;
    std::uint64_t run_; ///< the engine's incarnation, greater at each start
    engine<shared> engine_;
    detail::journal journal_;
    detail::snapshot_writer<State> snapshots_;
    crdt::replica_id id_;
    std::uint64_t number_ = 0; ///< updates under this id
    ticket latest_;

    // Until the first answer
    std::uint64_t question_ = 0;
    crdt::replica_id start_id_;
    std::uint64_t start_number_ = 0;
    std::vector<stored_record> start_;
    shared untold_{}; ///< what was written since the start

    detail::quorums<> quorums_;
    detail::promises<> promises_;
    bool may_store_members_;
    std::uint64_t roster_seen_ = 0; ///< its changes
    detail::catch_up<> catch_up_;
    std::uint64_t failures_ = 0;
    bool full_ = false;
    time_point next_turn_ = (time_point::min)();
    std::uint64_t own_entry_ = 0; ///< the latest of the journal that is its own
    detail::received_log received_;
};

} // namespace joinery::gossip
