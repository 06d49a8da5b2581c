// SPDX-License-Identifier: Apache-2.0
// Has generated cases.
// Devices and a server keep stored documents on simulated disks, and sync through faults. Some
// messages stray to another account. The oracle is the plain merge of deltas.
#include "../support/memory_backend.hpp"
#include "../support/seeds.hpp"
#include "../support/stored_machine.hpp"

#include <gossip/sync.hpp>

#include <doctest/doctest.h>

#include <algorithm>
#include <array>
#include <deque>

namespace stored_schedules_test {

using namespace stored_apps;
using gossip::sync_status;

/// The server refuses each delta that has such a mark.
bool is_forbidden(const std::string& mark) { return mark.starts_with("forbidden"); }
bool is_large(const app& delta) { return joinery::wire::encoded_size(delta) > 8000; }

struct connection {
    std::unique_ptr<any_session> session;
    mark_set device_had, server_had;
    int server_restores = 0;
    bool had_server_id = false;
    bool is_new = true;
};

struct node : machine {
    using machine::machine;

    std::array<connection, 2> connections;
    std::vector<bytes> replies; ///< all so far, so that any can come again
    std::optional<disk_image> backup;
};

class history {
public:
    history(std::uint64_t seed, tally& counts)
        : dice_(seed),
          counts_(counts),
          is_server_plain_(seed % 4 == 3),
          folds_updates_(seed % 3 == 0),
          plain_({}, with_server_id(seed % 8 == 3 ? seed : 0)),
          stranger_(gossip_test::memory_backend{&strangers_place_}, gossip::test_seed{0}, options) {
        stranger_.update([](gossip::changes<app>& change) { edit{"stranger"}.apply(change); });
        machine_options chosen{.has_faults = seed % 5 != 0,
                               .has_id_cache = seed % 7 > 1,
                               .has_births = seed % 11 < 6,
                               .drops_cached_pages = true,
                               .has_two_versions = seed % 13 < 5,
                               .max_outbox = folds_updates_ ? 600U : 1U << 22U};
        for (int i = 0; i < 4; ++i) {
            start(nodes_.emplace_back(dice_.next(), chosen, counts));
            chosen.drops_cached_pages = dice_.chance(1, 2); // a server needs that call
        }
    }

    void play() {
        for (int turn = 0; turn < 400; ++turn) {
            node& one = nodes_[dice_.below(nodes_.size())];
            act(one);
            for (node& each : nodes_) {
                counts_["crashes within a call"] += each.has_crashed() ? 1U : 0U;
                if (each.has_crashed()) restart(each);
            }
            check(one);
        }
        come_to_rest();
    }

private:
    bool is_server(const node& one) const { return &one == &nodes_[0] && !is_server_plain_; }
    /// Includes what the server has stored and its present version does not know.
    const app& server_state() const {
        return is_server_plain_ ? plain_.state() : nodes_[0].image.floor;
    }

    void act(node& one) {
        const std::uint64_t roll = dice_.below(100);
        if (roll < 20) return update(one);
        if (roll < 74) return make_some_trips(one);
        if (roll < 76) return stray(one);
        if (roll < 80) return one.image.disk.stop_after(1 + dice_.below(16));
        if (roll < 81) return one.cache.stop_after(1 + dice_.below(16));
        if (roll < 84) return restart(one);
        if (roll < 89) return discard(one);
        if (roll < 91) return void(is_server_closed_ = dice_.chance(1, 3));
        if (roll < 92) return limit_disk_space(one);
        if (roll < 94) return void(one.backup = one.image);
        if (roll < 96) return restore(one);
        if (roll < 97) return download_snapshot(one);
        if (roll < 99) return run_plain_client();
        one.cache.files().remove("/id/replica-id");
    }

    // Machines

    void start(node& one) {
        for (const written& each : one.start()) note_update(each);
    }
    void restart(node& one) {
        one.connections = {};
        one.crash();
        start(one);
    }
    void limit_disk_space(node& one) {
        one.image.disk.faults.max_bytes = dice_.chance(1, 2) ? dice_.below(20'000) : UINT64_MAX;
    }
    /// From its own backup, or from a copy of another device's.
    void restore(node& one) {
        const node& from = is_server(one) || dice_.chance(1, 2) ? one : nodes_[1 + dice_.below(3)];
        if (!from.backup) return;
        one.connections = {};
        one.restore(*from.backup);
        // A server that has lost its record needs the id that its devices have.
        if (is_server(one) && one.image.floor == app{}) one.options.server_id = named_id_;
        server_restores_ += is_server(one) ? 1 : 0;
        start(one);
        ++counts_[&from == &one ? "restored folders" : "copied folders"];
    }

    // Updates

    edit random_edit(bool may_be_forbidden) {
        const bool is_bad = may_be_forbidden && dice_.chance(1, 10);
        edit made{(is_bad ? "forbidden " : "update ") + std::to_string(++edits_)};
        const auto write_parts = [&](std::uint64_t count, const std::string& prefix) {
            for (std::uint64_t i = 0; i < count; ++i)
                made.written_notes.emplace_back(prefix + std::to_string(i), std::string(1000, 'x'));
        };
        const std::string key = std::to_string(dice_.below(8));
        const std::uint64_t roll = dice_.below(40);
        made.adds_new_mark = dice_.chance(1, 3);
        if (is_bad || roll < 8) made.erased_note = key;
        if (roll % 16 == 8 || (is_bad && roll < 8))
            write_parts(9, roll % 2 == 0 ? "part " : "other part "); // too large for a message
        else if (is_bad)
            write_parts(5, "part "); // the comparison would split these
        else if (roll < 24)
            made.written_notes.emplace_back(key, made.mark);
        else if (roll < 32)
            made.clicks = true;
        else
            made.types_at = dice_.below(1000);
        return made;
    }
    void update(node& one) {
        // A forbidden update that has been folded is accepted in part.
        edit what = random_edit(!is_server(one) && !folds_updates_);
        what.throws = dice_.chance(1, 10);
        const written change{{}, what.mark, true, server_restores_};
        if (one.call(change, [&](app& delta) { one.running->update(what, delta); })) {
            note_update(one.image.writes.back());
            ++counts_["updates"];
        }
        if (dice_.chance(1, 10)) one.backup = one.image;
    }
    void note_update(const written& update) {
        deltas_[update.mark] = update.delta;
        crdt::merge(all_marks_, update.delta.marks);
        expect(all_marks_.size() == deltas_.size(), "a dot is used twice");
        crdt::merge(deliverable_, cancelled_notes(update.delta));
        app deliverable = update.delta;
        if (is_forbidden(update.mark)) deliverable.marks = {};
        if (!is_forbidden(update.mark) || is_large(update.delta)) // which may arrive in part
            crdt::merge(deliverable_, deliverable);
    }
    void download_snapshot(node& one) {
        if (is_server(one)) return;
        one.call({}, [&](app& delta) { one.running->merge(delta = one.known(server_state())); });
    }
    void discard(node& one) {
        for (const std::string& mark : one.refused_marks()) {
            const auto is_its = [&](const app& news) {
                return crdt::leq(news, crdt::join(deltas_.at(mark), cancelled_notes(news)));
            };
            expect(std::any_of(refusals_.begin(), refusals_.end(), is_its),
                   "an update counts as refused, although the server has not refused it");
            counts_["large updates refused"] += is_large(deltas_.at(mark)) ? 1U : 0U;
        }
        one.discard_refused();
    }

    // Syncs

    bool allows(const app& news) {
        const auto marks = news.marks.elements();
        if (!is_server_closed_ && std::none_of(marks.begin(), marks.end(), is_forbidden))
            return true;
        refusals_.push_back(news);
        return false;
    }
    std::optional<bytes> serve(const bytes& request) {
        if (is_server_plain_)
            return plain_.answer(request, [&](const app& news) { return allows(news); });
        std::optional<bytes> reply;
        nodes_[0].call({}, [&](app& stored) {
            reply = nodes_[0].running->answer(request, [&](const app& news) {
                if (!allows(news)) return false;
                stored = news;
                return true;
            });
        });
        if (reply && named_id_ == 0) named_id_ = nodes_[0].running->server_id();
        return reply;
    }
    void run_plain_client() {
        if (is_server_plain_) return;
        const edit what = random_edit(false);
        const auto apply = [&](gossip::changes<app>& change) { what.apply(change); };
        note_update({plain_.update({77}, apply), what.mark});
        gossip::sync_session session(plain_, dice_.next());
        while (const auto request = session.request()) {
            const auto reply = serve(*request);
            if (!reply) return;
            session.receive(*reply);
        }
    }

    void make_some_trips(node& one) {
        connection& link = one.connections[dice_.chance(1, 8) ? 1 : 0];
        for (auto left = dice_.below(4); !is_server(one) && left > 0 && !one.has_crashed(); --left)
            make_trip(one, link, true);
    }
    void begin_if_ended(node& one, connection& link) const {
        if (link.session) return;
        link = {one.running->sync(), one.running->marks(), server_state().marks, server_restores_,
                one.running->server_id() != 0};
    }
    /// The device signs in to another account, between sessions or in the middle of one.
    void stray(node& one) {
        if (is_server(one) || one.running->server_id() == 0) return;
        connection& link = one.connections[0];
        begin_if_ended(one, link);
        const auto request = link.session->request();
        if (!link.had_server_id || !request) return;
        gossip::detail::sync_request sent;
        gossip::detail::decode_sync_message(*request, sent);
        expect(!link.is_new || sent.exchange.delta.empty(), "another account sees an update");

        const app strangers = stranger_.state();
        const bytes reply = stranger_.answer(*request);
        stranger_.answer(one.running->message(one.running->state()));
        expect(stranger_.state() == strangers, "another account has merged an update");
        receive(one, link, reply);
        expect(link.session->status() == sync_status::mismatch, "a device takes another account");
        one.running->answer(stranger_.message(strangers), [](const app&) { return true; });
        expect(!one.running->marks().contains("stranger"), "a device has merged another account");
        link = {};
        ++counts_["strayed sessions"];
    }
    sync_status make_trip(node& one, connection& link, bool is_lossy) {
        begin_if_ended(one, link);
        link.is_new = false;
        if (const auto request = link.session->request()) {
            const bool is_lost = is_lossy && dice_.chance(1, 15);
            const std::optional<bytes> reply = is_lost ? std::nullopt : serve(*request);
            if (reply) one.replies.push_back(*reply);
            if (is_lossy && !one.replies.empty() && dice_.chance(1, 8))
                receive(one, link, late_reply(one));
            else if (reply)
                receive(one, link, *reply);
        }
        const sync_status status = link.session->status();
        if (status == sync_status::running) return status;
        ++counts_["sessions that end as " + std::string(name_of(status))];
        expect(status != sync_status::mismatch, "a device takes its server for another");
        if (status == sync_status::done && link.server_restores == server_restores_)
            expect(crdt::leq(link.device_had, server_state().marks) &&
                       crdt::leq(link.server_had, one.running->marks()),
                   "a session is done, but one side lacks an update");
        link = {};
        return status;
    }
    const bytes& late_reply(const node& one) {
        const std::size_t recent = std::min<std::size_t>(one.replies.size(), 4);
        return one.replies[one.replies.size() - 1 - dice_.below(recent)];
    }
    static void receive(node& one, connection& link, const bytes& reply) {
        one.call({}, [&](app& stored) {
            link.session->receive(reply, [&](const app& news) {
                stored = news;
                return true;
            });
        });
    }

    // Oracles

    void check(const node& one) const {
        expect(crdt::leq(server_state(), deliverable_),
               "the server has a part of a refused update");
        expect(one.running->watched_count() == one.running->marks().size(),
               "a watch has missed a change");
        if (one.running->has_unsent()) return;
        for (const written& each : one.image.writes) {
            if (each.mark.empty() || !each.is_sure || each.server_restores != server_restores_)
                continue;
            const bool has_new_mark = crdt::leq(each.delta.new_marks, server_state().new_marks);
            expect(server_state().marks.contains(each.mark) && has_new_mark,
                   "nothing is unsent, but the server lacks an update");
        }
    }

    sync_status sync(node& one) {
        for (int trips = 0; trips < 2000; ++trips)
            if (const auto end = make_trip(one, one.connections[0], false);
                end != sync_status::running)
                return end;
        throw std::runtime_error("a session does not end");
    }
    void sync_and_discard(node& one) {
        for (int rounds = 0; sync(one) != sync_status::done; ++rounds) {
            for (const std::string& mark : one.refused_marks())
                expect(is_forbidden(mark) || is_large(deltas_.at(mark)),
                       "an update stays refused, although the server would accept it now");
            expect(rounds < 40, "discards do not lead to a sync that is done");
            discard(one);
        }
        expect(!one.running->has_unsent(), "a sync is done, but an update is unsent");
    }
    void come_to_rest() {
        is_server_closed_ = false;
        for (node& each : nodes_) {
            each.options.has_two_versions = false;
            each.image.disk.faults = each.cache.faults = {};
            restart(each);
            each.image.disk.stop_after(UINT64_MAX);
        }
        app expected = server_state();
        for (int round = 0; round < 2; ++round) {
            for (node& each : nodes_) {
                if (!is_server(each)) sync_and_discard(each);
                crdt::merge(expected, each.image.floor);
            }
        }
        for (node& each : nodes_) {
            restart(each);
            expect(each.running->state() == expected, "the states at rest are not the join");
        }
        expect(server_state() == expected, "the server at rest is not the join");
        check(nodes_.back());
    }

    gossip::random dice_;
    tally& counts_;
    bool is_server_plain_; ///< else it is the first node, and the plain document is a client
    bool folds_updates_;
    bool is_server_closed_ = false; ///< it refuses everything
    int server_restores_ = 0;
    int edits_ = 0;
    std::deque<node> nodes_;
    gossip::document<app> plain_;
    std::uint64_t named_id_ = 0; ///< by the stored server
    gossip_test::memory_place strangers_place_;
    gossip::stored_document<app> stranger_; ///< the server of another account

    std::map<std::string, app> deltas_; ///< of all updates, by their marks
    mark_set all_marks_;
    app deliverable_; ///< the join of all that may reach the server
    std::vector<app> refusals_;
};

TEST_CASE("stored documents keep what they acknowledge, and end at the join "
          "(rules D1, D2, D4, D5, D6, D8, D10, D11, D12, D17, D18, Y15)") {
    tally counts;
    const auto seeds = gossip_test::seed_range(400);
    for (const std::uint64_t seed : seeds) {
        INFO("JOINERY_SEED=", seed);
        REQUIRE_NOTHROW(history(seed, counts).play());
    }
    if (seeds.size() < 100) return;
    std::string report;
    for (const auto& [name, count] : counts) report += "\n" + std::to_string(count) + " " + name;
    MESSAGE(seeds.size(), " histories", report);
    for (const char* each :
         {"crashes within a call", "failed writes", "torn writes", "restored folders",
          "copied folders", "discards", "discards of leftovers", "large updates refused",
          "sessions that end as partial", "strayed sessions"}) {
        CAPTURE(each);
        CHECK(counts[each] >= seeds.size() / 10);
    }
}

} // namespace stored_schedules_test
