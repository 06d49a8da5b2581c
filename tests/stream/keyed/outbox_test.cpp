// SPDX-License-Identifier: Apache-2.0
// Has generated cases.
// Outboxes of one key group, with former owners that keep running, and a store or sink that goes
// back.
#include "../support/journal_keeper.hpp"
#include "../support/stored_outbox.hpp"

#include <gossip/random.hpp>
#include <stream/detail/shared/live_key.hpp>
#include <stream/outbox.hpp>

#include <cases.hpp>
#include <doctest/doctest.h>

#include <algorithm>
#include <chrono>
#include <deque>
#include <numeric>
#include <optional>
#include <set>
#include <string>
#include <vector>

namespace outbox_test {

using namespace keyed_support;
using doctest::Contains;
using outbox = stream::outbox<unsigned>;

struct sink {
    stream::sink_key key;
    std::vector<unsigned> rows;
    std::vector<stream::dead_letter> letters;

    stream::sink_key perform(const outbox::step& step) {
        if (step.kind != stream::step_kind::commit || step.from != key) return key;
        rows.insert(rows.end(), step.outputs.begin(), step.outputs.end());
        letters.insert(letters.end(), step.dead_letters.begin(), step.dead_letters.end());
        return key = step.to;
    }
};

/// Record n gives the row n. It stands in for the checkpointer in report_to.
struct owner {
    explicit owner(journal_keeper& job, const stream::outbox_options& options = {})
        : output(state, options) {
        const restore_event event = job.next_generation();
        job.restore(state, event);
        output.restore(event, std::vector<std::uint32_t>{0});
    }

    stream::keyed_state state{{.max_pending_bytes = 1000}};
    stream::keyed_table<int, unsigned> position = state.table<int, unsigned>(1);
    outbox output;
    std::optional<appends> submitted;
    std::string failure;
    bool has_restored = false;
    std::uint64_t confirmed = 0;

    void confirm_restore(std::uint64_t) { has_restored = true; }
    void confirm_commit(std::uint64_t, std::uint64_t epoch) { confirmed = epoch; }
    void fail(std::uint64_t, std::string reason) { failure = std::move(reason); }

    bool is_running() const { return has_restored && failure.empty(); }
    void read() { output.emit(0, position.update(0, 0)++); }
    void seal() {
        if (!submitted) submitted = state.seal(state.open_epoch());
    }
    void commit(journal_keeper& job) {
        if (!submitted || job.generation != state.generation()) return;
        job.commit(*std::exchange(submitted, std::nullopt));
        state.commit(job.epoch);
        output.commit(job.epoch);
    }
    void deliver(sink& to) {
        while (const auto step = output.poll_step()) output.answered(*step, to.perform(*step));
        output.report_to(*this);
    }
    void run_epoch(journal_keeper& job) {
        read();
        seal();
        commit(job);
    }
};

enum class trouble : std::uint8_t { none, rollback, store_goes_back, sink_goes_back };

class schedule {
public:
    explicit schedule(std::uint64_t seed)
        : random_(seed), trouble_(static_cast<trouble>(seed % 4)) {
        owners_.emplace_back(job_);
    }

    void play() {
        for (auto left = 40 + random_.below(200); left > 0; --left) {
            past_.push_back({job_, sink_});
            step();
            if (trouble_ != trouble::none) continue;
            REQUIRE_MESSAGE(owners_.back().failure.empty(), "a needless recovery");
            REQUIRE_MESSAGE(is_exact(), "a row is lost, repeated or out of order");
            REQUIRE_MESSAGE(sink_.rows.size() <= committed_position_,
                            "an uncommitted row is visible");
        }
        while (!requests_.empty()) serve(0, true);
        owner& last = owners_.emplace_back(job_);
        last.deliver(sink_);
        if (!last.failure.empty()) {
            REQUIRE_MESSAGE(trouble_ > trouble::rollback, "a sound job is refused");
            return;
        }
        note_warning(last);
        last.run_epoch(job_);
        last.deliver(sink_);
        const std::set<unsigned> distinct(sink_.rows.begin(), sink_.rows.end());
        for (unsigned row = 0; row < last.position.find(0, 0); ++row)
            REQUIRE_MESSAGE(distinct.contains(row), "a row is lost");
        REQUIRE_MESSAGE((distinct.size() == sink_.rows.size() || is_warned_),
                        "rows repeat without a warning");
    }

private:
    struct moment {
        journal_keeper job;
        sink output;
    };

    bool is_exact() const {
        std::vector<unsigned> expected(sink_.rows.size());
        std::iota(expected.begin(), expected.end(), 0U);
        return sink_.rows == expected;
    }
    std::size_t below(std::size_t count) { return wire::as_size(random_.below(count)); }

    void step() {
        const std::size_t dice = below(100);
        if (dice < 4) {
            owners_.emplace_back(job_);
        } else if (dice < 7 && trouble_ != trouble::none) {
            go_back(past_[past_.size() - 1 -
                          below(std::min<std::size_t>(past_.size(), below(2) == 0 ? 8 : 60))]);
        } else if (dice < 35 && !requests_.empty()) {
            serve(below(requests_.size()), below(10) < 7);
        } else {
            const std::size_t age =
                below(5) == 0 ? below(std::min<std::size_t>(owners_.size(), 3)) : 0;
            work(owners_[owners_.size() - 1 - age]);
        }
    }
    void go_back(const moment& to) {
        if (trouble_ == trouble::sink_goes_back) {
            sink_ = to.output;
            return;
        }
        job_.journals = to.job.journals;
        if (trouble_ == trouble::store_goes_back) job_.epoch = to.job.epoch;
        owners_.emplace_back(job_);
    }
    void work(owner& one) {
        one.output.report_to(one);
        const std::size_t what = one.is_running() ? below(4) : 3;
        if (what == 0) one.read();
        if (what == 1 && !one.submitted) {
            one.seal();
            if (&one == &owners_.back()) sealed_position_ = one.position.find(0, 0).value_or(0);
        }
        if (what == 2 && one.submitted && &one == &owners_.back())
            committed_position_ = sealed_position_;
        if (what == 2) one.commit(job_);
        if (what != 3) return;
        if (const auto next = one.output.poll_step()) requests_.emplace_back(&one, *next);
    }
    // Without an answer the owner sends the step again, and the first may have been lost.
    void serve(std::size_t index, bool answers) {
        const auto [one, asked] = requests_[index];
        if (answers || below(2) == 0) {
            const stream::sink_key key = sink_.perform(asked);
            if (answers) one->output.answered(asked, key);
        }
        note_warning(*one);
        if (answers) requests_.erase(requests_.begin() + static_cast<std::ptrdiff_t>(index));
    }
    void note_warning(owner& one) {
        const std::optional<std::string> warning = one.output.poll_warning();
        if (!warning) return;
        REQUIRE_MESSAGE(trouble_ != trouble::none, "a sound job is warned");
        is_warned_ = true;
    }

    gossip::random random_;
    trouble trouble_;
    journal_keeper job_;
    sink sink_;
    std::deque<owner> owners_;
    std::vector<std::pair<owner*, outbox::step>> requests_;
    std::vector<moment> past_;
    unsigned sealed_position_ = 0, committed_position_ = 0;
    bool is_warned_ = false;
};

TEST_CASE("no row is lost, and none repeats without a warning, whatever goes back") {
    for (std::uint64_t seed = 0; seed < 4 + joinery_test::share_of(2000U); ++seed) {
        CAPTURE(seed);
        schedule(seed).play();
    }
}

TEST_CASE("while the sink is away each row is uploaded once, and commits are not confirmed") {
    journal_keeper job;
    sink to;
    owner one(job, {.max_undelivered_bytes = 100'000});
    CHECK_THROWS_WITH(one.output.emit(0, 0), Contains("before its restore is complete"));
    one.deliver(to);
    while (!one.output.is_full()) {
        for (int left = 5000; left > 0; --left) one.read();
        one.run_epoch(job);
        one.output.report_to(one);
    }
    CHECK(job.journals.at(0).about.end < one.output.undelivered_bytes() * 11 / 10);
    CHECK(one.confirmed == 0);
    const outbox::step all = one.output.poll_step().value(); // one transaction catches up
    one.output.answered(all, to.perform(all));
    one.output.report_to(one);
    CHECK(one.confirmed == job.epoch);
    CHECK(one.output.undelivered_bytes() == 0);
    CHECK(to.rows.size() == one.position.find(0, 0));
}

TEST_CASE("rows that are delivered in time are uploaded once, although they exceed the state") {
    journal_keeper job;
    sink to;
    owner one(job);
    std::size_t emitted = 0;
    for (int epoch = 0; epoch < 8; ++epoch) {
        one.deliver(to);
        for (int left = 1000; left > 0; --left) one.read();
        emitted += one.output.undelivered_bytes();
        one.run_epoch(job);
    }
    CHECK(job.journals.at(0).about.end < emitted * 12 / 10);
}

TEST_CASE("dead letters travel with the rows") {
    journal_keeper job;
    sink to;
    const stream::dead_letter letter{
        stream::dead_reason::late, 1, 2, "place", "detail", {"\0\xff", 2}};
    owner first(job);
    first.deliver(to);
    first.output.reject(0, letter);
    first.run_epoch(job);
    owner(job).deliver(to);
    CHECK(to.letters == std::vector{letter});
    CHECK(to.rows == std::vector{0U});
}

/// Letter n has a key, headers and a timestamp according to the bits of n.
stream::dead_letter numbered_letter(unsigned n) {
    stream::dead_letter letter{.offset = n, .bytes = std::string(500, 'x')};
    if ((n & 1U) != 0) letter.key = std::string(n - 1, '\0');
    if ((n & 2U) != 0) letter.headers = {{"a", std::to_string(n)}, {"a", ""}, {"", "\xff"}};
    if ((n & 4U) != 0) letter.timestamp = stream::timestamp(std::chrono::milliseconds(4 - int(n)));
    return letter;
}
bool is_whole(const stream::dead_letter& letter) {
    const stream::dead_letter sent = numbered_letter(static_cast<unsigned>(letter.offset));
    return letter == sent && letter.key == sent.key && letter.headers == sent.headers &&
           letter.timestamp == sent.timestamp;
}

TEST_CASE("dead letters keep their key, headers and timestamp, also through a rollback") {
    journal_keeper job;
    sink to;
    owner first(job);
    first.deliver(to);
    for (unsigned n = 0; n < 400; ++n) { // several chunks in each of two epochs
        first.output.reject(0, numbered_letter(n));
        first.read();
        if (n % 200 == 199) first.run_epoch(job);
    }
    const std::size_t bytes = first.output.undelivered_bytes();
    bool is_rolled_back = false;
    SUBCASE("after a takeover") {}
    SUBCASE("after a rollback") {
        const auto savepoint = job.journals;
        first.run_epoch(job);
        first.deliver(to);
        job.journals = savepoint;
        to.letters.clear();
        is_rolled_back = true;
    }
    owner second(job);
    CHECK(second.output.undelivered_bytes() == bytes);
    second.deliver(to);
    CHECK(second.output.undelivered_bytes() == (is_rolled_back ? bytes : 0));
    second.run_epoch(job);
    second.deliver(to);
    CHECK(to.letters.size() == 400);
    CHECK(std::ranges::all_of(to.letters, is_whole));
    CHECK(second.output.undelivered_bytes() == 0);
    second.run_epoch(job);
    CHECK(stored_outbox::size_of(stored_outbox(job).tables.letter_details) == 0);
}

TEST_CASE("the details of a dead letter count as undelivered, and leave the sink's key alone") {
    const auto deliver = [](const stream::dead_letter& letter, std::size_t entries) {
        journal_keeper job;
        sink to;
        owner one(job, {.max_undelivered_bytes = 1000});
        one.deliver(to);
        one.output.reject(0, letter);
        one.run_epoch(job);
        CHECK(one.output.is_full() == (entries != 0));
        CHECK(stored_outbox::size_of(stored_outbox(job).tables.letter_details) == entries);
        one.deliver(to);
        return to.key;
    };
    CHECK(deliver({.bytes = "a"}, 0) == deliver({.bytes = "a", .key = std::string(1000, 'k')}, 1));
}

TEST_CASE("a restore clears what an older release has left beside the chunks that it removed") {
    journal_keeper job;
    {
        stored_outbox older(job);
        older.tables.letter_details.put(0, {1, 0}, "details");
        older.tables.chunk_types.put(0, {1, 0}, 7);
        job.run_epoch(older.state);
    }
    sink to;
    owner next(job);
    CHECK(next.output.undelivered_bytes() == 0);
    next.deliver(to);
    next.run_epoch(job);
    const stored_outbox found(job);
    CHECK(stored_outbox::size_of(found.tables.letter_details) == 0);
    CHECK(stored_outbox::size_of(found.tables.chunk_types) == 0);
}

TEST_CASE("a job that finds another's output in its sink names a second job as a cause") {
    journal_keeper one_job, other_job;
    sink shared;
    owner one(one_job);
    for (int left = 3; left > 0; --left) {
        one.deliver(shared);
        one.run_epoch(one_job);
    }
    owner other(other_job);
    other.deliver(shared);
    CHECK_FALSE(other.has_restored);
    CHECK(Contains("second job").checkWith(other.failure.c_str()));
}

TEST_CASE("a sink that has lost commits is refused, unless the option accepts it") {
    journal_keeper job;
    sink former, fresh;
    owner first(job);
    for (int left = 3; left > 0; --left) {
        first.deliver(former);
        first.run_epoch(job);
    }
    owner refused(job);
    refused.deliver(fresh);
    CHECK_FALSE(refused.has_restored);
    CHECK(Contains("the sink has epoch 0 of key group 0, and the checkpoint has epoch 3")
              .checkWith(refused.failure.c_str()));

    owner accepted(job, {.accepts_any_sink = true});
    accepted.deliver(fresh);
    CHECK(accepted.output.poll_warning());
    accepted.run_epoch(job);
    accepted.deliver(fresh);
    CHECK(fresh.rows == std::vector{2U, 3U});
}

TEST_CASE("a job and an outbox refuse each other's sink") {
    journal_keeper job;
    sink of_outbox, of_job{stream::live_key().bytes(), {}, {}};
    owner first(job);
    first.deliver(of_outbox);
    first.run_epoch(job);
    first.deliver(of_outbox);
    CHECK_FALSE(stream::live_key::read(of_outbox.key));

    owner second(job, {.accepts_any_sink = true});
    second.deliver(of_job);
    CHECK(second.failure.starts_with("another job"));
}

TEST_CASE("undelivered rows of another type are refused") {
    journal_keeper job;
    sink to;
    owner first(job);
    first.deliver(to);
    first.run_epoch(job);

    stream::keyed_state state;
    stream::outbox<std::string> other(state);
    const restore_event event = job.next_generation();
    CHECK_THROWS_WITH(other.restore(event), Contains("before that of the keyed state"));
    job.restore(state, event);
    other.restore(event, std::vector<std::uint32_t>{0});
    other.answered(other.poll_step().value(), {});
    CHECK_THROWS_AS(other.poll_step(), stream::keyed_state_error);
}

TEST_CASE("damaged tables of an outbox are refused with their key group") {
    journal_keeper job;
    stream::keyed_state state;
    stream::detail::outboxes::outbox_tables tables(state);
    job.restore(state);
    SUBCASE("a batch lacks its first chunk") { tables.chunks.put(0, {1, 1}, "the second"); }
    SUBCASE("the stored key is a job's") { tables.keys.put(0, 0, stream::live_key().bytes()); }
    SUBCASE("details belong to no dead letter") {
        tables.chunks.put(0, {1, 0},
                          stream::detail::outboxes::chunk_codec<unsigned>().header().bytes);
        tables.letter_details.put(0, {1, 0}, "details");
    }
    job.run_epoch(state);

    sink to;
    owner next(job);
    CHECK_THROWS_WITH_AS(next.deliver(to), Contains("key group 0"), stream::keyed_state_error);
}

} // namespace outbox_test
