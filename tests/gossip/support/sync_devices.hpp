// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <crdt.hpp>
#include <crdt/text.hpp>
#include <gossip/random.hpp>
#include <gossip/sync.hpp>

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

// Two versions of an app that makes random edits, behind one interface.
namespace sync_devices {

namespace crdt = joinery::crdt;
namespace gossip = joinery::gossip;
namespace wire = joinery::wire;
using bytes = std::vector<std::byte>;

struct task {
    BOOST_HANA_DEFINE_STRUCT(task, (crdt::mv_register<std::string>, title),
                             (crdt::ew_flag, is_done));
    bool operator==(const task&) const = default;
};
using note_map = crdt::or_map<int, crdt::mv_register<std::string>>;
using setting_map = crdt::lww_map<int, int>;
using task_map = crdt::row_map<int, task>;
using group_map = crdt::g_map<int, crdt::or_set<int>>;

struct old_app {
    BOOST_HANA_DEFINE_STRUCT(old_app, (note_map, notes), (setting_map, settings),
                             (crdt::or_set<int>, tags));
    static constexpr std::string_view schema_name = "app";
    bool operator==(const old_app&) const = default;
};
struct app {
    BOOST_HANA_DEFINE_STRUCT(app, (note_map, notes), (setting_map, settings),
                             (crdt::or_set<int>, tags), (crdt::pn_counter, score),
                             (crdt::text, draft), (task_map, tasks), (group_map, groups),
                             (crdt::event_log<int>, log));
    static constexpr std::string_view schema_name = "app";
    bool operator==(const app&) const = default;
};

template <class To>
To old_fields_of(const auto& from) {
    To to{};
    to.notes = from.notes;
    to.settings = from.settings;
    to.tags = from.tags;
    return to;
}

constexpr int permanent_keys = 6; ///< keys below this are overwritten, and never removed
constexpr std::size_t max_message = 8192;

struct editor {
    gossip::random& dice;
    int keys;
    crdt::stamp_t stamp = 0;

    int below(int n) { return static_cast<int>(dice.below(static_cast<std::uint64_t>(n))); }
    int any_key() { return below(dice.chance(1, 3) ? permanent_keys : keys); }
    int removable_key() { return permanent_keys + below(keys); }
    auto assignment() {
        const std::string text = std::to_string(++stamp) + std::string(dice.below(40), '.');
        return [text](auto& value, crdt::replica_id self) { return value.assign(self, text); };
    }

    template <class State>
    State edit_old_fields(State& state, crdt::replica_id self) {
        State delta{};
        const int key = any_key();
        switch (below(10)) {
            case 0: delta.notes = state.notes.erase(self, removable_key()); break;
            case 1: delta.tags = state.tags.remove(self, removable_key()); break;
            case 2: delta.settings = state.settings.erase(self, ++stamp, key); break;
            case 3: delta.settings = state.settings.put(self, ++stamp, key, below(9)); break;
            case 4:
            case 5: delta.tags = state.tags.add(self, key); break;
            default: delta.notes = state.notes.update(self, key, assignment());
        }
        return delta;
    }
    old_app operator()(old_app& state, crdt::replica_id self) {
        return edit_old_fields(state, self);
    }
    app operator()(app& state, crdt::replica_id self) {
        app delta{};
        const int key = any_key();
        const std::size_t at = dice.below(state.draft.size() + 1);
        const auto enable = [](auto& flag, auto as) { return flag.enable(as); };
        const auto toggle = [member = below(3)](auto& group, auto as) {
            return group.contains(member) ? group.remove(as, member) : group.add(as, member);
        };
        switch (below(24)) {
            case 0: delta.score = state.score.increment(self); break;
            case 1: delta.draft = state.draft.insert(self, at, "word "); break;
            case 2:
                if (at >= 3) delta.draft = state.draft.erase(self, at - 3, 3);
                break;
            case 3: delta.tasks = state.tasks.update(self, key, &task::title, assignment()); break;
            case 4: delta.tasks = state.tasks.update(self, key, &task::is_done, enable); break;
            case 5: delta.tasks = state.tasks.erase(self, removable_key()); break;
            case 6:
            case 7:
            case 8: delta.groups = state.groups.update(self, key, toggle); break;
            case 9:
            case 10: delta.log = state.log.append(self, ++stamp, key); break;
            case 11:
                if (dice.chance(1, 4)) delta.log = state.log.truncate(self, state.log.complete());
                break;
            default: return edit_old_fields(state, self);
        }
        return delta;
    }
};

struct session {
    std::function<std::optional<bytes>()> request;
    std::function<bool(const bytes&)> receive;
    std::function<gossip::sync_status()> status;
    std::function<std::string_view()> reason;
};

/// A running app. It shows states and deltas in the new version's type.
struct process {
    virtual ~process() = default;
    virtual const app& state() = 0;
    virtual wire::digest fingerprint() const = 0;
    virtual app edit(editor& with, crdt::replica_id self) = 0;
    virtual bytes message(const app& delta) const = 0;
    virtual bytes answer(const bytes& request) = 0;
    virtual session begin_sync(std::uint64_t seed) = 0;
};

template <class State>
class typed_process final : public process {
public:
    explicit typed_process(const app& stored)
        : document_(as<State>(stored), {.max_message = max_message, .max_replies = 5000}) {}

    const app& state() override {
        if constexpr (std::same_as<State, app>)
            return document_.state();
        else
            return shown_ = as<app>(document_.state());
    }
    wire::digest fingerprint() const override { return document_.fingerprint(); }
    app edit(editor& with, crdt::replica_id self) override {
        const auto change = [&](State& state, crdt::replica_id id) { return with(state, id); };
        return as<app>(document_.update(self, change));
    }
    bytes message(const app& delta) const override { return document_.message(as<State>(delta)); }
    bytes answer(const bytes& request) override { return document_.answer(request); }
    session begin_sync(std::uint64_t seed) override {
        const auto real = std::make_shared<gossip::sync_session<State>>(document_, seed);
        return {[real] { return real->request(); },
                [real](const bytes& reply) { return real->receive(reply); },
                [real] { return real->status(); }, [real] { return real->reason(); }};
    }

private:
    template <class To, class From>
    static To as(const From& from) {
        if constexpr (std::same_as<To, From>)
            return from;
        else
            return old_fields_of<To>(from);
    }

    gossip::document<State> document_;
    app shown_{};
};

inline std::unique_ptr<process> launch(bool is_old, const app& stored) {
    if (is_old) return std::make_unique<typed_process<old_app>>(stored);
    return std::make_unique<typed_process<app>>(stored);
}

/// Keeps its replica id with a lease, as in docs/core/lease.md.
struct device {
    struct state_file {
        std::uint64_t incarnation = 0;
        std::uint64_t saves = 0;
        app state{};
    };

    bool is_old = false;
    bool saves_before_sending = false;
    state_file file;
    std::vector<state_file> backups;
    std::optional<crdt::lease> lease; ///< in no backup
    std::uint64_t incarnation = 0;
    std::unique_ptr<process> running;

    crdt::replica_id self() const { return crdt::replica_id::of("device", incarnation); }

    void start(std::uint64_t random) {
        if (lease && lease->incarnation != file.incarnation) lease.reset();
        incarnation = crdt::next_incarnation(lease, file.saves, random);
        running = launch(is_old, file.state);
        save(saves_before_sending);
    }
    void save_lease(bool is_clean) { lease = {incarnation, is_clean, file.saves + 1}; }
    void save(bool is_clean) {
        save_lease(is_clean);
        file = {incarnation, file.saves + 1, running->state()};
    }
};

} // namespace sync_devices
