// SPDX-License-Identifier: Apache-2.0
// Has generated cases.
// A server admits a short delta by a shortcut. The oracle is a server that measures each entry.
#include "../support/seeds.hpp"
#include "../support/sync_pair.hpp"

#include <crdt/g_counter.hpp>
#include <crdt/text.hpp>
#include <doctest/doctest.h>

#include <algorithm>
#include <array>
#include <functional>
#include <random>

namespace live_message_test {

using namespace sync_pair;
namespace detail = gossip::detail;

using title_map = crdt::lww_map<std::string, std::string>;
struct desk {
    BOOST_HANA_DEFINE_STRUCT(desk, (notebook, book), (title_map, titles), (crdt::text, draft),
                             (crdt::g_counter, visits));
    bool operator==(const desk&) const = default;
};

using part = detail::typed_sync_part<desk>;

struct verdict {
    detail::sync_outcome outcome = detail::sync_outcome::ok;
    bytes news = {};

    bool operator==(const verdict&) const = default;
};

class server {
public:
    server(const gossip::sync_options& options, bool takes_shortcuts)
        : port({}, options), takes_shortcuts_(takes_shortcuts) {}

    detail::typed_sync_port<desk> port;

    /// Calls meanwhile() between the admission and the merge.
    verdict receive(const desk& delta, const std::function<void(server&)>& meanwhile) {
        const detail::sync_blob blob{wire::encode_nested(delta)};
        verdict result;
        result.outcome = detail::sync_guarded([&] {
            part::pointer news = port.decode(blob, blob.size()).value;
            const std::size_t size = takes_shortcuts_ ? blob.size() : std::size_t{1} << 20U;
            admission_.check(port, *news, size);
            port.keep_news(*news);
            if (news->is_bottom()) return;
            result.news = news->encode().bytes;
            if (static_cast<const part&>(*news).foreseen) ++shortcuts_;
            meanwhile(*this);
            port.merge(std::move(news));
        });
        return result;
    }
    void merge_trusted(desk delta) { port.merge(part::make(std::move(delta), port.local.path())); }

    /// As a client would fetch them.
    bytes all_entries() const {
        std::vector<crdt::entry_id> ids;
        for (const std::uint32_t field : port.fields())
            port.index(field)->for_each({}, [&](auto id, const auto&) { ids.push_back(id); });
        std::size_t steps = 0;
        return port.entries(ids, steps)->encode().bytes;
    }
    std::size_t shortcuts() const { return shortcuts_; }

private:
    bool takes_shortcuts_;
    detail::sync_admission admission_;
    std::size_t shortcuts_ = 0;
};

class history {
public:
    explicit history(std::uint64_t seed) : random_(seed) {}

    std::size_t draw(std::size_t count) { return wire::as_size(random_() % count); }

    /// One limit is near the size of a short delta, or near where the shortcut begins.
    gossip::sync_options some_options() {
        gossip::sync_options options;
        const std::size_t size = (20 + draw(100)) * (draw(3) == 0 ? 1 : 64);
        switch (draw(6)) {
            case 0: options.max_nesting = draw(4); break;
            case 1: options.max_context = 40 + draw(300); break;
            case 2: options.limits.max_bytes = size; break;
            case 3: options.limits.max_memory = 1024 * size; break;
            default: options.max_entry = size;
        }
        return options;
    }

    desk some_delta() {
        const std::size_t writer = draw(writers_.size());
        desk delta = write(writers_[writer], {writer + 1});
        if (draw(4) == 0) crdt::merge(delta, write(writers_[writer], {writer + 1}));
        if (draw(2) == 0) crdt::merge(writers_[draw(writers_.size())], delta);
        return delta;
    }

    /// A value that is concurrent with all others under its key.
    desk concurrent_value(std::size_t length) {
        desk delta{};
        assign(delta.book.notes, {++strangers_}, some_key(), std::string(length, 'c'));
        return delta;
    }
    /// A title that wins over the next few.
    desk late_title(std::size_t length) {
        desk delta{};
        delta.titles.put({++strangers_}, stamp_ + 20, some_key(), std::string(length, 't'));
        return delta;
    }
    /// A key that is about as long as a range of dots may be.
    desk long_key() {
        desk delta{};
        const auto add = [](auto& set, auto id) { return set.add(id, 1); };
        delta.book.folders.update({++strangers_}, std::string(900 + draw(60), 'k'), add);
        return delta;
    }

private:
    std::string some_key() { return std::string(1 + draw(3), 'k'); }

    static note_map assign(note_map& notes, crdt::replica_id self, const std::string& key,
                           const std::string& text) {
        return notes.update(self, key, [&](auto& note, auto id) { return note.assign(id, text); });
    }

    desk write(desk& in, crdt::replica_id self) {
        desk delta{};
        const std::string key = some_key();
        const std::string text(draw(40), 'v');
        const int number = static_cast<int>(draw(4));
        const auto add = [&](auto& set, auto id) { return set.add(id, number); };
        switch (draw(8)) {
            case 0: delta.book.notes = assign(in.book.notes, self, key, text); break;
            case 1: delta.book.notes = in.book.notes.erase(self, key); break;
            case 2: delta.book.tags = in.book.tags.remove(self, number); break;
            case 3: delta.book.tags = add(in.book.tags, self); break;
            case 4: delta.book.folders = in.book.folders.update(self, key, add); break;
            case 5: delta.titles = in.titles.put(self, ++stamp_ + draw(20), key, text); break;
            case 6: delta.draft = in.draft.insert(self, in.draft.size() / 2, "()"); break;
            default: delta.visits = in.visits.increment(self);
        }
        return delta;
    }

    std::mt19937_64 random_;
    std::array<desk, 3> writers_{};
    std::uint64_t strangers_ = 100;
    crdt::stamp_t stamp_ = 0;
};

TEST_CASE("a keystroke takes the shortcut, unless the paths of its block may make that too large") {
    const auto shortcuts_at_depth = [](std::size_t depth) {
        desk writer{};
        for (std::size_t n = 0; n < depth; ++n) writer.draft.insert({1}, n, "()");
        server quick({.max_entry = 8192}, true);
        quick.merge_trusted(writer);
        desk delta{};
        delta.draft = writer.draft.insert({1}, depth, "x");
        CHECK(quick.receive(delta, [](server&) {}).outcome == detail::sync_outcome::ok);
        return quick.shortcuts();
    };
    CHECK(shortcuts_at_depth(2) == 1);
    CHECK(shortcuts_at_depth(20) == 0);
}

TEST_CASE("a short delta is admitted as if each of its entries were measured (rule Y12)") {
    std::size_t shortcuts = 0;
    std::size_t refusals = 0;
    for (const std::uint64_t seed : gossip_test::seeds(100)) {
        CAPTURE(seed);
        history all(seed);
        const gossip::sync_options options = all.some_options();
        const std::size_t limit =
            std::min({options.max_entry, options.limits.max_bytes, std::size_t{8000}});
        server quick(options, true), careful(options, false);
        for (int step = 0; step < 60; ++step) {
            CAPTURE(step);
            if (all.draw(8) == 0) {
                const std::size_t length = limit - limit / 4 + all.draw(limit / 2);
                const desk large =
                    all.draw(2) == 0 ? all.late_title(length) : all.concurrent_value(length);
                quick.merge_trusted(large);
                careful.merge_trusted(large);
            }
            const std::size_t kind = all.draw(20);
            const desk delta = kind == 0  ? all.long_key()
                               : kind < 5 ? all.concurrent_value(all.draw(60))
                                          : all.some_delta();
            const desk other = all.draw(8) == 0 ? all.concurrent_value(1) : desk{};
            const auto meanwhile = [&](server& each) {
                if (!(other == desk{})) each.merge_trusted(other);
            };

            const verdict expected = careful.receive(delta, meanwhile);
            REQUIRE(quick.receive(delta, meanwhile) == expected);
            // Every other history begins without an index.
            if (seed % 2 == 0 || step > 20)
                REQUIRE(quick.port.fingerprint() == careful.port.fingerprint());
            if (expected.outcome != detail::sync_outcome::ok) ++refusals;
        }
        CHECK(quick.port.local.state() == careful.port.local.state());
        CHECK(quick.all_entries() == careful.all_entries());
        CHECK(careful.shortcuts() == 0);
        shortcuts += quick.shortcuts();
    }
    if (gossip_test::seeds(100).size() < 10) return;
    CHECK(shortcuts > 0);
    CHECK(refusals > 0);
}

TEST_CASE("the index stays right if the dot of a delta is cancelled while it is being accepted") {
    using note = crdt::mv_register<int>;
    note phone;
    phone.assign({1}, 4);
    gossip::document<note> hub(phone);
    hub.fingerprint();

    const note delta = phone.assign({1}, 5), removal = phone.clear({1});
    hub.answer(hub.message(delta), [&](const note&) {
        hub.merge(removal);
        return true;
    });
    CHECK(hub.fingerprint() == gossip::document<note>(hub.state()).fingerprint());
}

} // namespace live_message_test
