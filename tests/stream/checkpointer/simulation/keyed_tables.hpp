// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "schedule.hpp"

#include <stream/keyed_state.hpp>

namespace checkpointer_simulation {

using local_store = stream::detail::keyed::local_store;
using store_maker = std::function<std::unique_ptr<local_store>()>;

/// A local store that fails now and then, in the middle of a write.
class unreliable_store final : public local_store {
    using entry = stream::detail::keyed::record;

public:
    unreliable_store(checkpointer_simulation::stage& on, std::shared_ptr<local_store> inner,
                     const job& around)
        : on_(on), inner_(std::move(inner)), job_(around) {}

    std::optional<std::string_view> get(std::uint32_t group, std::string_view key) override {
        return inner_->get(group, key);
    }
    void scan(std::uint32_t group, std::string_view from, std::string_view to,
              stream::detail::keyed::visitor visit) override {
        inner_->scan(group, from, to, visit);
    }
    void apply(std::uint32_t group, std::span<const entry> records) override {
        occupy(group);
        if (on_.now() > job_.disk_errors_until || !job_.has_input || !on_.one_in(500))
            return inner_->apply(group, records);
        inner_->clear(group);
        ++on_.seen["disk error"];
        throw attachment::failure("the disk has failed");
    }
    void load(std::uint32_t group, std::span<const entry> records) override {
        if (job_.has_failing_loads) return apply(group, records);
        occupy(group);
        inner_->load(group, records);
    }
    void clear(std::uint32_t group) override {
        occupied_.erase(group);
        inner_->clear(group);
    }
    void stage(std::uint32_t group, std::uint64_t offset, std::string_view bytes) override {
        occupy(group);
        inner_->stage(group, offset, bytes);
    }
    void read_staged(std::uint32_t group, std::uint64_t offset, std::span<char> into) override {
        inner_->read_staged(group, offset, into);
    }
    void drop_staged(std::uint32_t group) override { inner_->drop_staged(group); }

private:
    void occupy(std::uint32_t group) {
        occupied_.insert(group);
        expect(!job_.disk_groups || occupied_.size() <= *job_.disk_groups, "a disk is full");
    }

    checkpointer_simulation::stage& on_;
    std::shared_ptr<local_store> inner_;
    const job& job_;
    std::set<std::uint32_t> occupied_;
};

/// Restores a keyed state, a few parts in each step.
class paced_restore {
public:
    /// The groups that the present restore has fetched.
    std::vector<std::uint32_t> fetched;
    bool uses_copies = false;

    bool advance(stage& on, stream::keyed_state& state, checkpointer& with,
                 const checkpointer::restore& from) {
        if (std::exchange(generation_, from.generation) != from.generation)
            begin(state, with, from);
        for (auto left = on.below(200); left > 0 && !state.is_restored(); --left) {
            const auto part = with.poll_part(from.generation);
            if (!part) break;
            state.load(*part);
        }
        return state.is_restored();
    }

private:
    void begin(stream::keyed_state& state, checkpointer& with, const checkpointer::restore& from) {
        if (!uses_copies) return with.fetch(from.generation, fetched = state.begin_restore(from));
        state.begin_warm_restore(with, from);
        fetched.clear();
        for (const auto* each : stream::detail::keyed::access::core_of(state).groups())
            if (!each->is_loaded()) fetched.push_back(each->id());
    }

    std::uint64_t generation_ = 0;
};

/// Each record changes two tables at random. Plain maps, copied at each barrier, say what they
/// hold. A steady job instead has large groups with one small change an epoch, so its journals are
/// folded.
/// A third table comes and goes: a worker's program either uses it, or may drop it.
class keyed_tables : public attachment {
public:
    struct contents {
        std::array<std::map<int, std::string>, 3> tables;
        std::uint32_t last_drop = 0;  ///< its number
        bool may_be_dropping = false; ///< the third table is not known to be gone
        std::uint64_t live_bytes = 0, journal_end = 0;
    };
    using history = std::map<std::pair<epoch_name, std::uint32_t>, contents>;
    static constexpr std::size_t steady_bytes = 3000; ///< the least that such a job's group has

    keyed_tables(world& w, std::unique_ptr<local_store> store, std::shared_ptr<history> truth,
                 bool is_steady)
        : w_(w), is_steady_(is_steady), truth_(std::move(truth)), store_(std::move(store)) {
        start_program();
    }

    bool restore(checkpointer& with, const checkpointer::restore& from) override {
        const epoch_name name = w_.around.judge.restored_by(from.generation);
        if (w_.stored().last_rollback.first > generation_) has_.clear();
        if (std::exchange(generation_, from.generation) != from.generation) {
            had_ = std::exchange(has_, {});
            if (program_->temporary && w_.one_in(4)) start_program();
        }
        const bool is_restored = guarded([&] { return advance_restore(with, from, name); });
        for (const std::uint32_t group : restore_.fetched)
            expect(!had_.contains({name, group}), "a survivor fetches a group that it has");
        if (!is_restored) return false;
        w_.seen["fetched group"] += restore_.fetched.size();
        expected_.clear();
        for (const auto& [group, journal] : from.journals) {
            expected_[group] = (*truth_)[{name, group}];
            expect(live_bytes_of(group) == expected_[group].live_bytes, "the live bytes differ");
            w_.seen["kept group"] += had_.count({name, group});
            has_.emplace(name, group);
        }
        if (!is_steady_ && !w_.around.keeps_states && !program_->temporary && w_.one_in(2))
            open_temporary();
        for (auto& [group, plain] : expected_) {
            if (program_->temporary) plain.may_be_dropping = false;
            check(group);
        }
        return true;
    }
    void update(const keyed_record& next) override {
        for (auto left = is_steady_ ? 0 : w_.below(6); left > 0; --left) {
            change(program_->hashed, next.group, expected_.at(next.group).tables[0]);
            change(program_->ordered, next.group, expected_.at(next.group).tables[1]);
        }
        if (program_->temporary) change_temporary(next.group);
        if (w_.one_in(10)) check(next.group);
    }
    void repair(const std::vector<std::uint32_t>& groups) override {
        program_->state.repair(groups);
    }
    void seal(const epoch_name& name, checkpointer::snapshot& into) override {
        if (is_steady_) change_steadily();
        if (!is_steady_ && !program_->temporary) drop_temporary();
        into.journals = program_->state.seal(name.second);
        for (const auto& [group, append] : into.journals) {
            expected_.at(group).live_bytes = live_bytes_of(group);
            expected_.at(group).journal_end += append.bytes.size();
            (*truth_)[{name, group}] = expected_.at(group);
            has_.emplace(name, group);
            w_.seen["trimmed journal"] += append.begin != 0 ? 1U : 0U;
        }
    }
    void commit(std::uint64_t epoch) override {
        if (!program_->state.is_restored()) return;
        guarded([&] { return program_->state.commit(epoch), true; });
        if (!is_steady_ && program_->state.is_dropped(temporary_id)) note_dropped();
        if (!expected_.empty()) check(expected_.begin()->first);
    }

protected:
    void use_copies() { restore_.uses_copies = true; }
    bool follow(checkpointer& with) {
        const bool has_worked = guarded([&] { return program_->state.follow(with); });
        if (has_worked && !program_->state.is_restored()) has_.clear();
        return has_worked;
    }

private:
    static constexpr int keys = 24;
    static constexpr int temporary_id = 3;

    struct program {
        stream::keyed_state state;
        stream::keyed_table<int, std::string> hashed = state.table<int, std::string>(1);
        stream::ordered_table<int, std::string> ordered = state.ordered_table<int, std::string>(2);
        std::optional<stream::expiring_table<int, std::string>> temporary = {};
        std::uint32_t requested_drop = 0; ///< its number
    };

    /// A table cannot be closed, so it takes a new state to do without the third one.
    void start_program() {
        program_.emplace(
            program{stream::keyed_state(std::make_unique<unreliable_store>(w_, store_, w_.around),
                                        {.max_pending_bytes = std::size_t{256} << w_.below(10)})});
        restore_.uses_copies = std::exchange(restore_, {}).uses_copies;
        had_.clear();
    }
    bool advance_restore(checkpointer& with, const checkpointer::restore& from,
                         const epoch_name& name) try {
        return restore_.advance(w_, program_->state, with, from);
    } catch (const stream::keyed_state_error&) {
        bool is_due = false;
        for (const auto& each : from.journals) is_due |= is_dropping((*truth_)[{name, each.first}]);
        if (!is_due || !program_->temporary) throw;
        ++w_.seen["restore during a drop"];
        start_program();
        throw failure("a table is being dropped"); // a generation fetches each group only once
    }
    std::uint64_t live_bytes_of(std::uint32_t group) const {
        return stream::detail::keyed::access::core_of(program_->state).group(group).live_bytes();
    }
    bool is_dropping(const contents& group) const {
        return group.may_be_dropping || group.last_drop < program_->requested_drop;
    }
    void open_temporary() try {
        program_->temporary = program_->state.expiring_table<int, std::string>(temporary_id);
        for (const auto& each : expected_)
            w_.seen["reused id"] += each.second.last_drop != 0 ? 1U : 0U;
    } catch (const stream::keyed_state_error&) {
        expect(std::ranges::any_of(expected_, [&](auto& each) { return is_dropping(each.second); }),
               "a table that nobody drops cannot be opened");
    }
    void change_temporary(std::uint32_t group) {
        const int key = static_cast<int>(w_.below(keys)) - keys / 2;
        expect((program_->temporary->update(group, key, {}) += 'v') ==
                   (expected_.at(group).tables[2][key] += 'v'),
               "a dropped entry is back, or another is lost");
    }
    /// Comes before a seal, which begins the drop in each group that has not had it.
    void drop_temporary() {
        if (w_.one_in(10)) {
            program_->requested_drop = 1 + static_cast<std::uint32_t>(w_.now() / 10s);
            program_->state.drop_table(temporary_id, program_->requested_drop);
        }
        for (auto& [group, plain] : expected_) {
            if (plain.last_drop >= program_->requested_drop) continue;
            w_.seen["dropped entry"] += std::exchange(plain.tables[2], {}).size();
            plain.last_drop = program_->requested_drop;
            plain.may_be_dropping = true;
        }
    }
    void note_dropped() {
        for (auto& [group, plain] : expected_) {
            expect(plain.tables[2].empty(), "a table with entries counts as dropped");
            w_.seen["finished drop"] += std::exchange(plain.may_be_dropping, false) ? 1U : 0U;
        }
    }

    bool guarded(const std::function<bool()>& action) try {
        return action();
    } catch (const failure&) {
        has_.clear();
        had_.clear();
        throw;
    }
    void change(auto table, std::uint32_t group, std::map<int, std::string>& plain) {
        const int key = static_cast<int>(w_.below(keys)) - keys / 2;
        const std::string text = std::to_string(w_.random.next()).substr(0, w_.below(20));
        switch (w_.below(5)) {
            case 0: return expect(table.erase(group, key) == (plain.erase(key) != 0), "erase errs");
            case 1: return table.put(group, key, plain[key] = text);
            default:
                expect((table.update(group, key) += text) == (plain[key] += text),
                       "update finds another value");
        }
    }
    void change_steadily() {
        for (auto& [group, plain] : expected_) {
            auto& [hashed, ordered, temporary] = plain.tables;
            if (hashed.empty())
                program_->hashed.put(group, 0, hashed[0] = std::string(steady_bytes, 'v'));
            const int key = static_cast<int>(w_.below(keys));
            program_->ordered.put(group, key, ordered[key] = std::to_string(1000 + w_.below(9000)));
        }
    }
    void check(std::uint32_t group) {
        const auto& expected = expected_.at(group).tables;
        decltype(contents::tables) found;
        for (int key = -keys / 2; key < keys / 2; ++key) {
            if (const auto value = program_->hashed.find(group, key)) found[0][key] = *value;
            if (!program_->temporary) continue;
            if (const auto value = program_->temporary->find(group, key)) found[2][key] = *value;
        }
        if (program_->temporary)
            expect(program_->temporary->next_due(group, {}).has_value() != found[2].empty(),
                   "a drop has left timers, or taken them from entries");
        else
            found[2] = expected[2];
        program_->ordered.scan(group, {}, {}, [&](int key, const std::string& value) {
            expect(found[1].empty() || found[1].rbegin()->first < key, "a scan is out of order");
            found[1][key] = value;
        });
        expect(found == expected, "the tables differ from the plain maps");
    }

    world& w_;
    bool is_steady_;
    std::shared_ptr<history> truth_;
    std::shared_ptr<local_store> store_;
    std::optional<program> program_;
    paced_restore restore_;
    std::uint64_t generation_ = 0;
    std::map<std::uint32_t, contents> expected_;
    /// What it can restore without a fetch, now and before the present restore.
    std::set<std::pair<epoch_name, std::uint32_t>> has_, had_;
};

/// Journals take more requests than whole groups, so they get larger objects.
inline void choose_journals(world& w) {
    w.options.has_journals = true;
    w.options.object_bytes = std::size_t{1024} << w.below(5);
    if (w.one_in(2)) return;
    w.options.inputs = {"a"};
    for (const char* name : {"b", "c"})
        w.options.tied_inputs[name] = static_cast<std::uint32_t>(w.below(w.options.key_groups));
}

inline void play_keyed(world& w, const store_maker& make_store) {
    const auto truth = std::make_shared<keyed_tables::history>();
    const bool is_steady = w.one_in(2);
    w.around.attach = [=, &w] {
        return std::make_unique<keyed_tables>(w, make_store(), truth, is_steady);
    };
    play(w, [&] {
        choose_journals(w);
        if (!is_steady) return;
        w.options.interval = 100ms;
        w.around.snapshot_time = 0ms;
        for (millis at{0}; at < 35s; at += w.between(1s, 10s))
            w.after(at, [&w] { w.lose_object(w.between(1s, 5s)); });
    });
}

} // namespace checkpointer_simulation
