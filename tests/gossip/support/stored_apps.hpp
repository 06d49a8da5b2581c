// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <crdt/mv_register.hpp>
#include <crdt/or_map.hpp>
#include <crdt/or_set.hpp>
#include <crdt/pn_counter.hpp>
#include <crdt/struct.hpp>
#include <crdt/text.hpp>
#include <gossip/stored_document.hpp>

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <stdexcept>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

// Two versions of an app on a stored_document, behind one interface.
namespace stored_apps {

namespace crdt = joinery::crdt;
namespace gossip = joinery::gossip;
namespace storage = joinery::storage;
using bytes = std::vector<std::byte>;

using note_map = crdt::or_map<std::string, crdt::mv_register<std::string>>;
using mark_set = crdt::or_set<std::string>;

/// Each update adds a mark that names it, and nobody removes a mark.
struct old_app {
    BOOST_HANA_DEFINE_STRUCT(old_app, (note_map, notes), (mark_set, marks),
                             (crdt::pn_counter, clicks), (crdt::text, draft));
    static constexpr std::string_view schema_name = "app";
    bool operator==(const old_app&) const = default;
};
struct app {
    BOOST_HANA_DEFINE_STRUCT(app, (note_map, notes), (mark_set, marks), (crdt::pn_counter, clicks),
                             (crdt::text, draft), (mark_set, new_marks));
    static constexpr std::string_view schema_name = "app";
    bool operator==(const app&) const = default;
};

template <class To, class From>
To converted(const From& from) {
    To to{};
    to.notes = from.notes;
    to.marks = from.marks;
    to.clicks = from.clicks;
    to.draft = from.draft;
    if constexpr (requires { to.new_marks = from.new_marks; }) to.new_marks = from.new_marks;
    return to;
}

inline const gossip::sync_options options{.max_message = 8192};

inline gossip::sync_options with_server_id(std::uint64_t id) {
    gossip::sync_options chosen = options;
    chosen.server_id = id;
    return chosen;
}

struct planned_failure {};

/// The changes of one update.
struct edit {
    std::string mark;
    std::optional<std::string> erased_note = {};
    std::vector<std::pair<std::string, std::string>> written_notes = {};
    bool clicks = false;
    std::optional<std::size_t> types_at = {};
    bool adds_new_mark = false; ///< if the app has that field
    bool throws = false;        ///< planned_failure, after all changes

    template <class State>
    void apply(gossip::changes<State>& change) const {
        const auto add_mark = [&](mark_set& all, auto id) { return all.add(id, mark); };
        change(&State::marks, add_mark);
        if (erased_note)
            change(&State::notes,
                   [&](note_map& all, auto id) { return all.erase(id, *erased_note); });
        for (const auto& note : written_notes) {
            const auto assign = [&](auto& value, auto id) { return value.assign(id, note.second); };
            change(&State::notes,
                   [&](note_map& all, auto id) { return all.update(id, note.first, assign); });
        }
        if (clicks)
            change(&State::clicks, [](auto& count, auto id) { return count.increment(id); });
        if (types_at)
            change(&State::draft, [&](crdt::text& text, auto id) {
                const std::size_t at = *types_at % (text.size() + 1);
                return at % 3 == 2 ? text.erase(id, at - 1, 1) : text.insert(id, at, "ab");
            });
        if constexpr (requires { &State::new_marks; })
            if (adds_new_mark) change(&State::new_marks, add_mark);
    }
};

using accept_function = std::function<bool(const app&)>;

class any_session {
public:
    virtual ~any_session() = default;
    virtual std::optional<bytes> request() = 0;
    virtual void receive(const bytes& reply, const accept_function& accept) = 0;
    virtual gossip::sync_status status() const = 0;
};

/// One run of an app. States and deltas are those of the new version.
class any_program {
public:
    virtual ~any_program() = default;
    virtual bool is_old() const = 0;
    virtual app state() const = 0;
    virtual const mark_set& marks() const = 0;
    /// Sets `delta` before anything is stored.
    virtual void update(const edit& what, app& delta) = 0;
    virtual void merge(const app& other) = 0;
    virtual bytes answer(const bytes& request, const accept_function& accept) = 0;
    virtual std::unique_ptr<any_session> sync() = 0;
    virtual bytes message(const app& delta) const = 0;
    virtual std::uint64_t server_id() const = 0;
    virtual bool has_unsent() const = 0;
    virtual std::vector<app> refused() const = 0;
    virtual void discard_refused() = 0;
    virtual std::size_t torn_bytes() const = 0;
    /// The marks that its watch has reported.
    virtual std::size_t watched_count() const = 0;
};

template <class State>
class program final : public any_program {
public:
    program(storage::any_backend backend, const gossip::detail::document_setup& setup,
            const gossip::sync_options& chosen, storage::any_backend id_cache)
        : doc_(std::move(backend), setup, chosen, std::move(id_cache)),
          watched_count_(doc_.state().marks.size()),
          watch_(doc_.watch(&State::marks, [this](const auto& change) { on_change(change); })) {}

    bool is_old() const override { return std::is_same_v<State, old_app>; }
    app state() const override { return converted<app>(doc_.state()); }
    const mark_set& marks() const override { return doc_.state().marks; }
    void update(const edit& what, app& delta) override {
        doc_.update([&](gossip::changes<State>& change) {
            what.apply(change);
            delta = converted<app>(change.delta());
            if (what.throws) throw planned_failure{};
        });
    }
    void merge(const app& other) override { doc_.merge(converted<State>(other)); }
    bytes answer(const bytes& request, const accept_function& accept) override {
        return doc_.answer(request, typed(accept));
    }
    std::unique_ptr<any_session> sync() override { return std::make_unique<session>(doc_); }
    bytes message(const app& delta) const override { return doc_.message(converted<State>(delta)); }
    std::uint64_t server_id() const override { return doc_.server_id(); }
    bool has_unsent() const override { return doc_.has_unsent(); }
    std::vector<app> refused() const override {
        std::vector<app> deltas;
        for (const State& delta : doc_.refused()) deltas.push_back(converted<app>(delta));
        return deltas;
    }
    void discard_refused() override { doc_.discard_refused(); }
    std::size_t torn_bytes() const override { return doc_.torn_bytes(); }
    std::size_t watched_count() const override { return watched_count_; }

private:
    using document = gossip::stored_document<State>;

    class session final : public any_session {
    public:
        explicit session(document& doc) : sync_(doc.sync()) {}
        std::optional<bytes> request() override { return sync_.request(); }
        void receive(const bytes& reply, const accept_function& accept) override {
            sync_.receive(reply, typed(accept));
        }
        gossip::sync_status status() const override { return sync_.status(); }

    private:
        typename document::session sync_;
    };

    static auto typed(const accept_function& accept) {
        return [&accept](const State& news) { return accept(converted<app>(news)); };
    }
    void on_change(const gossip::key_change<mark_set>& change) {
        if (change.after != marks().contains(change.key))
            throw std::runtime_error("a watch has seen a change that was not stored");
        watched_count_ = change.after ? watched_count_ + 1 : watched_count_ - 1;
    }

    document doc_;
    std::size_t watched_count_;
    gossip::watch_handle watch_;
};

} // namespace stored_apps
