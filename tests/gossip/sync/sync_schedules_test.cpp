// SPDX-License-Identifier: Apache-2.0
// Has generated cases.
// Devices edit and sync in pairs, through faults. The oracle is the plain merge of all deltas.
#include "../support/seeds.hpp"
#include "../support/sync_devices.hpp"

#include <doctest/doctest.h>

#include <array>
#include <set>
#include <stdexcept>

namespace sync_schedules_test {

using namespace sync_devices;
using gossip::sync_status;

void expect(bool holds, std::string_view otherwise) {
    if (!holds) throw std::runtime_error(std::string(otherwise));
}

app cancellations_of(const app& state) { return crdt::answer(state, {}, crdt::context(state)); }

struct observed_device : device {
    /// Writes that a crash may undo, with their dots, because nobody else has seen them.
    std::optional<app> unsent;
    std::set<int> shown; ///< the permanent keys that it has had
};

struct connection {
    observed_device* client;
    observed_device* server;
    session sync;
    std::optional<app> client_had = {}, server_had = {};
    std::vector<bytes> requests = {}, replies = {}; ///< all so far, so that any can come again
    bool has_third_party = false;                   ///< who has changed the client
    bool is_stale = false;
    int turn = 0;

    bool is_mixed() const { return client->is_old != server->is_old; }
    app common(const app& state) const { return is_mixed() ? old_fields_of<app>(state) : state; }
};

class history {
public:
    explicit history(std::uint64_t seed)
        : dice_(seed),
          is_large_(seed % 50 == 0),
          has_stale_servers_(seed % 4 == 2),
          editor_{dice_, is_large_ ? 2000 : 12} {
        devices_.back().is_old = seed % 3 == 1;
        for (observed_device& each : devices_) {
            each.saves_before_sending = !is_large_ && dice_.chance(1, 2);
            each.start(dice_.next());
        }
    }

    std::size_t finished_sessions = 0;

    void play() {
        const std::uint64_t usual_edits = 1 + dice_.below(5);
        const std::uint64_t session_life = 20 + dice_.below(is_large_ ? 5000 : 150);
        for (int turn = 0; turn < (is_large_ ? 500 : 200); ++turn) {
            observed_device& one = pick(devices_);
            observed_device& other = pick(devices_);
            const bool is_burst = dice_.chance(1, is_large_ ? 150 : 40);
            edit(one, dice_.below(is_burst ? (is_large_ ? 4000 : 24) : usual_edits));
            if (&one != &other && connections_.size() < 3 && dice_.chance(1, 3))
                connections_.push_back({&one, &other, one.running->begin_sync(dice_.next())});
            for (auto steps = dice_.below(8); steps > 0 && !connections_.empty(); --steps) {
                connection& each = pick(connections_);
                if (dice_.chance(1, session_life) || !step(each))
                    connections_.erase(connections_.begin() + (&each - connections_.data()));
            }
            if (!live_deltas_.empty() && dice_.chance(1, 4)) serve(other, pick(live_deltas_));
            use_disk(one);
        }
        connections_.clear();
        for (observed_device& each : devices_) publish(each);
        for (std::size_t i = 1; i < devices_.size(); ++i) {
            const bool is_client = dice_.chance(1, 2);
            sync_at_rest(devices_[is_client ? i : 0], devices_[is_client ? 0 : i]);
        }
    }

private:
    template <class All>
    typename All::value_type& pick(All& all) {
        return all[dice_.below(all.size())];
    }

    void edit(observed_device& at, std::uint64_t count) {
        for (; count > 0; --count) {
            const app delta = at.running->edit(editor_, at.self());
            expect(delta.notes.empty() || !delta.notes.context().leq(all_writes_.notes.context()),
                   "a dot is used twice");
            if (at.saves_before_sending && !at.unsent) at.unsent.emplace();
            crdt::merge(at.unsent ? *at.unsent : all_writes_, delta);
            if (!dice_.chance(1, 6)) continue;
            publish(at);
            live_deltas_.push_back(at.running->message(delta));
        }
    }
    /// Before any message leaves.
    void publish(observed_device& at) {
        if (at.unsent) save(at, true);
    }
    void save(observed_device& at, bool is_clean) {
        at.save(is_clean);
        if (at.unsent) crdt::merge(all_writes_, *at.unsent);
        at.unsent.reset();
    }

    void use_disk(observed_device& at) {
        if (dice_.chance(1, 20)) save(at, at.saves_before_sending);
        if (dice_.chance(1, 20)) at.backups.push_back(at.file);
        if (!dice_.chance(1, is_large_ ? 150 : 30)) return;
        if (dice_.chance(1, 3))
            save(at, true); // a clean stop
        else if (dice_.chance(1, 4))
            at.save_lease(true); // a crash within its save
        if (!at.backups.empty() && dice_.chance(1, 2)) at.file = pick(at.backups);
        if (dice_.chance(1, 5)) at.file = {}; // a new installation, which needs a first sync
        if (dice_.chance(1, 8)) at.lease.reset();
        std::erase_if(connections_, [&](const connection& each) {
            return each.client == &at || (each.server == &at && !has_stale_servers_);
        });
        for (connection& each : connections_) each.is_stale |= each.server == &at;
        at.unsent.reset();
        at.shown.clear();
        at.start(dice_.next());
    }

    /// Sends, serves or receives one message; false once the session has ended.
    bool step(connection& link) {
        const int turn = link.turn++ % 3;
        if (turn == 0) return send(link);
        std::vector<bytes>& messages = turn == 1 ? link.requests : link.replies;
        if (messages.empty() || dice_.chance(1, 12)) return true; // lost
        const bytes& message = dice_.chance(1, 12) ? pick(messages) : messages.back();
        expect(message.size() <= max_message, "a message is too large");
        if (turn == 2) {
            link.sync.receive(message);
            check_merge(*link.client, &link);
        } else if (has_stale_servers_ && !link.server->backups.empty() && dice_.chance(1, 4)) {
            const auto copy = launch(link.server->is_old, pick(link.server->backups).state);
            link.replies.push_back(copy->answer(message));
            link.is_stale = true;
        } else {
            link.replies.push_back(serve(*link.server, message));
        }
        return true;
    }
    bool send(connection& link) {
        publish(*link.client);
        if (!link.client_had) {
            link.client_had = link.common(link.client->running->state());
            link.server_had = link.common(link.server->running->state());
        }
        const std::optional<bytes> request = link.sync.request();
        if (request)
            link.requests.push_back(*request);
        else
            check_end(link);
        return request.has_value();
    }
    bytes serve(observed_device& server, const bytes& request) {
        bytes reply = server.running->answer(request);
        publish(server);
        check_merge(server, nullptr);
        return reply;
    }

    void check_merge(observed_device& at, const connection* by) {
        for (connection& each : connections_)
            each.has_third_party |= each.client == &at && &each != by;
        const app& state = at.running->state();
        if (!at.unsent && (!is_large_ || dice_.chance(1, 50)))
            expect(crdt::leq(state, all_writes_), "a state has cancelled what nobody removed");
        if (has_stale_servers_) return;
        int number = 0;
        for (int key = 0; key < permanent_keys; ++key)
            for (const bool is_shown :
                 {state.notes.contains(key), state.tags.contains(key), state.tasks.contains(key)}) {
                expect(is_shown || !at.shown.contains(number), "an overwrite reads as a removal");
                if (is_shown) at.shown.insert(number);
                ++number;
            }
    }
    void check_end(const connection& link) {
        const sync_status status = link.sync.status();
        const bool is_good =
            status == sync_status::done || (status == sync_status::partial && link.is_mixed());
        const bool is_excused = link.is_stale && link.sync.reason().starts_with("a stale copy");
        expect(is_good || is_excused, link.sync.reason());
        ++finished_sessions;
        if (link.is_stale) return;
        const app& client = link.client->running->state();
        const app lacking = crdt::difference(*link.client_had, link.server->running->state());
        expect(!crdt::removes(lacking), "done, but the server lacks a removal");
        expect(crdt::leq(lacking, cancellations_of(client)), "done, but the server lacks a write");
        // A third party may have delivered a value that the server has removed.
        const app missed = crdt::difference(*link.server_had, client);
        expect(missed == (link.has_third_party ? cancellations_of(missed) : app{}),
               "done, but the client lacks a change");
    }

    void sync_at_rest(observed_device& client, observed_device& server) {
        const app both = crdt::join(client.running->state(), server.running->state());
        const session sync = client.running->begin_sync(dice_.next());
        while (const auto request = sync.request()) sync.receive(server.running->answer(*request));
        for (const observed_device* each : {&client, &server}) {
            const auto expected = launch(each->is_old, both);
            expect(each->running->state() == expected->state(), "a sync at rest is not the join");
            expect(each->running->fingerprint() == expected->fingerprint(), "an index is wrong");
        }
        expect(crdt::leq(both, all_writes_), "a state has cancelled what nobody removed");
    }

    gossip::random dice_;
    bool is_large_;
    bool has_stale_servers_;
    editor editor_;
    app all_writes_{};
    std::array<observed_device, 4> devices_;
    std::vector<connection> connections_;
    std::vector<bytes> live_deltas_; ///< each reaches anybody: late, twice or never
};

TEST_CASE("random histories of syncs agree with merge (rules Y1, Y2, Y3, Y4, Y5, Y8, Y9, Y10)") {
    std::size_t finished_sessions = 0;
    for (const std::uint64_t seed : gossip_test::seed_range(1000)) {
        history one(seed);
        try {
            one.play();
        } catch (const std::exception& error) {
            FAIL_CHECK("JOINERY_SEED=" << seed << " " << std::string(error.what()));
        }
        finished_sessions += one.finished_sessions;
    }
    MESSAGE(finished_sessions << " sessions ran to their end");
    CHECK(finished_sessions > 0);
}

TEST_CASE("the fingerprint of a state of many types never changes (rule Y11)") {
    gossip::random dice(1);
    editor edits{dice, 12};
    const auto one = launch(false, {});
    for (std::uint64_t i = 0; i < 500; ++i) one->edit(edits, {1 + i % 3});
    CHECK(one->fingerprint().hi == 0x93740008b00b066eU);
    CHECK(one->fingerprint().lo == 0x78257027057bbd05U);
}

} // namespace sync_schedules_test
