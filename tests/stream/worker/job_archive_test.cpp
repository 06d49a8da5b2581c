// SPDX-License-Identifier: Apache-2.0
// Jobs with an archive, in the simulator. JOINERY_SEED=s plays one schedule of each kind;
// JOINERY_SCHEDULES=n plays n from there.
#include "../live/live_jobs.hpp"
#include "../live/live_oracle.hpp"

#include <extras/detail/stores/archive_objects.hpp>
#include <storage/key_value_wrapper.hpp>
#include <stream/detail/worker/archiver.hpp>
#include <testing/memory_store.hpp>

#include <doctest/doctest.h>

#include <algorithm>
#include <cstdint>
#include <cstdlib>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

namespace job_archive_test {

namespace {

using namespace live_world;
using extras::detail::archive_objects;
using stream::archive_request;
using stream::sink_slot;
using testing::memory_store;
using kind = stream::worker_event_kind;

/// Its values are so small that most checkpoints have several parts.
class flaky_store : public memory_store {
public:
    explicit flaky_store(std::uint64_t seed)
        : memory_store(seed, {.max_key = 200, .max_value = 100, .keeps_acknowledged = true}),
          chance_(seed) {}

    std::map<std::string, std::string> all(const std::string& prefix = "archive/") {
        std::map<std::string, std::string> found;
        inject(fault::unavailable, 0);
        for_each(prefix, [&](const storage::entry& each) { found[each.key] = each.value; });
        return found;
    }
    /// Before each call.
    void roll() {
        const bool fails = chance_.chance(percent, 100);
        inject(static_cast<fault>(percent == 100 ? 0 : chance_.below(3)), fails ? 1 : 0);
        faults += fails ? 1 : 0;
    }

    unsigned percent = 0;       ///< of the calls fail
    milliseconds delay = 200ms; ///< of a request, at most
    std::uint64_t faults = 0;

private:
    gossip::random chance_;
};

/// One worker's connection. A request is dropped if the worker dies.
class connection final : public stream::archive_queue, storage::key_value_wrapper {
public:
    connection(flaky_store& to, gossip::random& chance, std::function<time_point()> now)
        : key_value_wrapper(to), to_(&to), chance_(&chance), now_(std::move(now)) {}

    void send(archive_request next) override {
        open_.emplace_back(now_() + up_to(*chance_, to_->delay), std::move(next));
    }
    std::optional<archive_request> poll_answer() override {
        if (open_.empty() || open_.front().first > now_()) return std::nullopt;
        archive_request next = std::move(open_.front().second);
        open_.pop_front();
        archive_objects(*this, "job").perform(next);
        return next;
    }

private:
    std::vector<storage::get_result> do_get(std::span<const std::string> keys,
                                            const storage::read_options& how) override {
        to_->roll();
        return key_value_wrapper::do_get(keys, how);
    }
    std::vector<storage::apply_result> do_apply(std::span<const storage::batch> batches,
                                                milliseconds timeout) override {
        to_->roll();
        return key_value_wrapper::do_apply(batches, timeout);
    }
    storage::scan_result do_scan(std::string_view prefix, std::string_view cursor,
                                 std::size_t limit, const storage::read_options& how) override {
        to_->roll();
        return key_value_wrapper::do_scan(prefix, cursor, limit, how);
    }

    flaky_store* to_;
    gossip::random* chance_;
    std::function<time_point()> now_;
    std::deque<std::pair<time_point, archive_request>> open_;
};

constexpr stream::window_options windows{.size = 6s, .slide = 2s, .delay = 1s};

stream::worker_options finite() { return {.cut_every = 4, .patience = 1s, .interval = 200ms}; }
stream::worker_options live() {
    return {.patience = 1s, .interval = 200ms, .emit_every = 300ms, .checkpoint_every = 1s};
}

/// Three workers, two partitions, an archive and the oracle.
template <class Job>
struct scenario : cluster<Job> {
    static constexpr bool is_aggregate = std::same_as<Job, aggregate>;

    scenario(Job what, const stream::worker_options& how, std::uint64_t seed = 1)
        : cluster<Job>(seed, 3, 2, how, std::move(what)),
          chance(seed),
          store(seed),
          pass(this->all, {is_aggregate, is_aggregate ? windows : stream::window_options{}}) {
        this->options.archive = [this] {
            return std::make_shared<connection>(store, chance, [this] { return this->net.now(); });
        };
        this->start();
    }

    void produce(gossip::duration length) {
        for (; length > 0s; length -= 200ms, this->run_for(200ms))
            for (partition& each : this->all.input)
                each.append({this->now(), static_cast<std::uint32_t>(chance.below(40)),
                             static_cast<std::int64_t>(1 + chance.below(1U << 30U))});
        pass.follow();
    }
    bool completes() {
        for (partition& each : this->all.input) each.has_ended = true;
        return this->run_until([&] { return pass.is_complete() && this->view(0).finished(); }, 60s,
                               200ms);
    }
    /// Retention removes what lies before the bases, so that counting anew cannot pass.
    void remove_input() {
        for (std::size_t i = 0; i < this->size(); ++i)
            for (const stream::partition_status& each : this->view(i).partition_statuses()) {
                std::uint64_t& first = this->all.input[each.partition].first;
                first = (std::max)(first, (std::min)(each.stable, each.put_out));
            }
    }
    /// The workers that start next have empty disks and other names.
    void lose_all() {
        this->kill();
        for (machine& each : this->all.machines) each.disk = {};
        this->names += 'x';
    }
    bool has_event(kind what, const std::string& text = {}) const {
        return std::ranges::any_of(this->events(what), [&](const event& each) {
            return each.text.find(text) != std::string::npos;
        });
    }
    stream::live_key key() const {
        return stream::live_key::read(this->all.sink.keys.at(sink_slot::partition(0))).value();
    }

    gossip::random chance;
    flaky_store store;
    oracle pass;
};

std::uint64_t setting(const char* name, std::uint64_t otherwise) {
    const char* given = std::getenv(name);
    return given != nullptr ? std::stoull(given) : otherwise;
}

template <class Job>
void play_schedules(const Job& what, const stream::worker_options& how) {
    const std::uint64_t first = setting("JOINERY_SEED", 1);
    const std::uint64_t count = setting("JOINERY_SCHEDULES", first == 1 ? 3 : 1);
    std::uint64_t faults = 0, losses = 0, removed = 0;
    for (std::uint64_t seed = first; seed < first + count; ++seed) {
        CAPTURE(seed);
        scenario job(what, how, seed);
        if (how.emit_every != 0s) job.all.sink.chances = {20ms, 20, 20, 10};
        for (int round = 0; round < 4; ++round) {
            job.store.percent = std::array{0U, 3U, 10U, 100U}[job.chance.below(4)];
            if (job.chance.chance(1, 4))
                for (const std::size_t rival : {0U, 1U}) job.own(rival, {0, 1});
            job.produce(up_to(job.chance, 8s));
            job.run_for(up_to(job.chance, 200ms));
            job.remove_input();
            if (job.chance.chance(3, 4)) {
                job.lose_all();
                ++losses;
            } else {
                job.kill(job.chance.below(3));
            }
            job.start();
        }
        job.store.percent = 0;
        REQUIRE(job.completes());
        for (const kind each : {kind::state_lost, kind::stopped, kind::starts_later})
            CHECK(!job.has_event(each));
        faults += job.store.faults;
        removed += job.all.input[0].first;
    }
    MESSAGE(losses, " losses of all disks, ", faults, " faults, ", removed, " records removed");
    CHECK((count < 3 || (losses > 0 && faults > 0 && removed > 0)));
}

std::string flipped(std::string value) {
    value.back() = static_cast<char>(value.back() ^ 1);
    return value;
}

archive_request answer_to(storage::key_value& store, const std::string& job,
                          archive_request asked) {
    archive_objects(store, job).perform(asked);
    return asked;
}

} // namespace

TEST_CASE("with an archive a job survives the loss of all disks") {
    SUBCASE("windows") { play_schedules(measured(windows), live()); }
    SUBCASE("running totals") { play_schedules(tally{}, live()); }
    SUBCASE("a finite job") { play_schedules(tally{}, finite()); }
}

TEST_CASE("an unreachable archive holds the base back, and says so") {
    auto how = live();
    SUBCASE("live") {}
    SUBCASE("finite") { how = finite(); }
    how.max_waiting = 4;
    scenario job(tally{}, how);
    const auto base = [&] { return job.view(0).state().put({job.key().line, 0}); };
    job.produce(5s);
    job.store.percent = 100;
    job.produce(2s);
    const std::uint64_t before = base(), commits = job.all.sink.log.size();
    CHECK(before > 0);
    job.produce(8s);
    CHECK(base() == before);
    CHECK(job.all.sink.log.size() > commits);
    CHECK(job.has_event(kind::archive_failed, "does not answer"));
    if (how.emit_every == 0s) CHECK(job.key().at.offset <= before + 6 * how.cut_every);
    job.store.percent = 0;
    job.produce(3s);
    CHECK(base() > before);
    CHECK(job.completes());
}

TEST_CASE("a live job finishes while a slow archive is busy") {
    scenario job(tally{}, live());
    job.store.delay = 1s;
    for (const std::size_t rival : {0U, 1U, 2U}) job.own(rival, {0, 1});
    job.produce(4s);
    CHECK(job.completes());
}

TEST_CASE("the archive keeps only what a base needs") {
    auto how = live();
    SUBCASE("live") {}
    SUBCASE("finite") { how = finite(); }
    scenario job(tally{}, how);
    job.store.percent = 5; // which leaves uploads and erasures half done
    job.produce(15s);
    job.lose_all();
    job.start();
    job.produce(10s);
    job.store.percent = 0;
    job.run_for(8s);
    const auto listed = answer_to(job.store, "job", {}).listed;
    std::size_t images = 0, keys = 0;
    for (const auto& [object, is_complete] : listed) {
        const auto got = answer_to(job.store, "job", {archive_request::kind::get, object});
        REQUIRE(got.is_done);
        images += stream::detail::job_checkpoint::read(got.bytes)->has_image() ? 1U : 0U;
        keys += 2 + (got.bytes.size() + 99) / 100;
    }
    CHECK(images == 2);
    CHECK(keys > 3 * listed.size());
    CHECK(job.store.all().size() == keys);
}

TEST_CASE("a damaged or missing object is reported, and nothing is emitted past it") {
    scenario job(tally{}, live());
    job.produce(6s);
    job.lose_all();
    job.run_for(1s);
    const auto parts = job.store.all("archive/job/parts/");
    std::string problem = "is damaged";
    SUBCASE("damaged") {
        for (const auto& [key, value] : parts) job.store.put(key, flipped(value));
    }
    SUBCASE("missing") {
        for (const auto& [key, value] : parts) job.store.erase(key);
        problem = "is missing";
    }
    const std::size_t commits = job.all.sink.log.size();
    const auto damaged = job.store.all();
    job.start();
    job.produce(6s);
    CHECK(job.has_event(kind::archive_failed, problem));
    CHECK(job.has_event(kind::state_lost, problem));
    CHECK(job.all.sink.log.size() == commits);
    CHECK(job.store.all() == damaged);
    for (const auto& [key, value] : parts) job.store.put(key, value);
    CHECK(job.completes());
}

TEST_CASE("a finite job whose archive is damaged says so, and counts again") {
    scenario job(tally{}, finite());
    job.produce(6s);
    job.lose_all();
    for (const auto& [key, value] : job.store.all("archive/job/parts/"))
        job.store.put(key, flipped(value));
    job.start();
    job.produce(10s);
    CHECK(job.has_event(kind::archive_failed, "is damaged"));
    CHECK(job.has_event(kind::counting_again));
    CHECK(job.completes());
}

TEST_CASE("no base rests on an object that is known to be damaged") {
    scenario job(tally{}, live());
    job.produce(6s);
    job.run_for(3s);
    job.kill();
    const auto disks = job.all.machines;
    const auto base = job.key().base;
    for (const auto& [key, value] : job.store.all("archive/job/parts/"))
        job.store.put(key, flipped(value));
    job.lose_all();
    job.start();
    for (const std::size_t i : {0U, 1U, 2U}) job.own(i, {0, 1});
    REQUIRE(job.run_until([&] { return job.has_event(kind::state_lost); }, 10s));
    for (const std::size_t i : {1U, 2U}) { // their folders are found again
        job.kill(i);
        job.all.machines[i] = disks[i];
        job.start(i);
        job.own(i, {});
    }
    for (int turns = 0; job.key().base == base; ++turns, job.produce(200ms)) REQUIRE(turns < 300);
    job.lose_all();
    const std::uint64_t number = job.key().number;
    job.start();
    job.produce(5s);
    CHECK(job.key().number > number + 4);
}

TEST_CASE("a new version continues from the archive, and accept_loss waits for that") {
    scenario job(tally{}, live());
    job.produce(5s);
    for (std::size_t i = 0; i < 3; ++i) job.worker(i).drain();
    const auto is_drained = [&] {
        return job.view(0).is_drained() && job.view(1).is_drained() && job.view(2).is_drained();
    };
    REQUIRE(job.run_until(is_drained, 5s, 5ms));
    job.lose_all();
    job.options.job_version = 1;
    job.options.accept_loss = true;
    job.job.weight = weight_of(1);
    job.store.percent = 100;
    job.start();
    job.run_for(15s);
    job.store.percent = 0;
    job.produce(5s);
    CHECK(job.completes());
    CHECK(!job.has_event(kind::records_lost));
    CHECK(job.store.all("archive/job/index/0-0-").empty());
}

TEST_CASE("the last worker to stop uploads a checkpoint that no second disk can have") {
    scenario job(tally{}, live());
    job.produce(4s);
    for (const std::size_t i : {1U, 2U}) job.kill(i);
    job.own(0, {0, 1});
    job.produce(4s);
    const auto base = job.key().base;
    job.worker(0).drain();
    REQUIRE(job.run_until([&] { return job.view(0).is_drained(); }, 5s, 5ms));
    CHECK(job.key().base == base);
    job.lose_all();
    job.options.job_version = 1;
    job.job.weight = weight_of(1);
    job.start();
    job.produce(5s);
    CHECK(job.completes());
    CHECK(!job.has_event(kind::state_lost));
}

TEST_CASE("after a clean end the archive alone saves the replay") {
    scenario job(tally{}, live());
    job.produce(2s);
    job.all.input[0].append({job.now(), 1, 1});
    job.run_for(100ms);
    for (std::size_t i = 0; i < 3; ++i) job.worker(i).drain();
    for (std::size_t i = 0; i < 3; ++i)
        REQUIRE(job.run_until([&] { return job.view(i).is_drained(); }, 5s));
    job.lose_all();
    job.all.input[0].first = job.key().at.offset;
    job.store.percent = 100;
    job.start();
    const auto waits_for = [&](stream::wait_reason reason) {
        const auto all = job.view(job.owner(0).value_or(0)).live_status().waits;
        return std::ranges::count(all, reason, &stream::job_wait::reason) != 0;
    };
    CHECK(job.run_until([&] { return waits_for(stream::wait_reason::takeover); }, 15s, 200ms));
    CHECK(waits_for(stream::wait_reason::archive));
    job.store.percent = 0;
    job.produce(3s);
    CHECK(job.completes());
    CHECK(!waits_for(stream::wait_reason::archive));
}

TEST_CASE("a worker that a bad record has stopped waits for the upload before it ends") {
    scenario job(tally{}, live());
    job.produce(4s);
    const std::size_t owner = job.owner(0).value();
    job.store.percent = 100;
    job.all.input[0].append({job.now(), 1, 1});
    job.all.input[0].append({job.now(), 1, 1, record_kind::bad});
    REQUIRE(job.run_until([&] { return job.has_event(kind::stopped); }, 5s));
    job.worker(owner).drain();
    CHECK(!job.run_until([&] { return job.view(owner).is_drained(); }, 2s));
    job.store.percent = 0;
    REQUIRE(job.run_until([&] { return job.view(owner).is_drained(); }, 5s, 5ms));
    job.lose_all();
    job.options.job_version = 1;
    job.job.reads_bad = true;
    job.start();
    CHECK(job.run_until([&] { return job.key().at.offset == job.all.input[0].end(); }, 10s));
}

TEST_CASE("a worker forgets objects that are erased, or are being erased") {
    using stream::archive_object;
    scenario job(tally{}, finite());
    gossip::identity who;
    who.name = who.address = "anna";
    stream::detail::shared_progress shared(who, job.options, "");
    stream::detail::event_queue events;
    stream::detail::checkpoint_index index;
    const auto look_at_archive = [&] {
        job.produce(4s);
        job.run_for(4s);
        auto listed = answer_to(job.store, "job", {}).listed;
        std::erase_if(listed, [](const auto& each) { return each.first.partition != 0; });
        for (const auto& [object, is_complete] : listed)
            index.add(*stream::detail::job_checkpoint::read(
                          answer_to(job.store, "job", {archive_request::kind::get, object}).bytes),
                      true);
        return listed;
    };
    const auto before = look_at_archive(), after = look_at_archive();
    const archive_object old = before.at(0).first, base = after.back().first;
    REQUIRE(old < after.at(0).first);
    stream::detail::archiver<> archive(job.options);
    time_point now = job.net.now();
    const auto list = [&](const auto& listed) {
        archive.update(shared, {}, now += 1h);
        REQUIRE(archive.poll().size() == 1);
        archive.on_response(shared, events, {.listed = listed, .is_done = true});
    };
    SUBCASE("by another worker") {
        list(before);
        list(after);
        CHECK(archive.retain(index, base).is_stored);
        CHECK(archive.poll().empty());
    }
    SUBCASE("by itself, before it hears of a savepoint there") {
        auto both = before;
        both.insert(both.end(), after.begin(), after.end());
        list(both);
        archive.retain(index, base);
        REQUIRE(archive.poll().at(0).object == old);
        CHECK(!archive.sync(index, old).is_stored);
    }
}

TEST_CASE("a job that gets an archive later uploads its base before a new version follows it") {
    scenario job(tally{}, finite());
    job.store.percent = 100;
    const auto open = std::exchange(job.options.archive, nullptr);
    job.kill();
    job.start();
    job.produce(6s);
    job.run_for(2s);
    job.kill();
    job.options = live();
    job.options.archive = open;
    job.start();
    job.produce(4s);
    CHECK(!is_live(job.key().line));
    job.store.percent = 0;
    REQUIRE(job.run_until([&] { return is_live(job.key().line); }, 5s));
    job.lose_all();
    job.start();
    CHECK(job.completes());
}

TEST_CASE("a named base is in the archive once it is announced, and stays there") {
    scenario job(tally{}, finite());
    job.produce(4s);
    job.store.percent = 100;
    job.worker(0).create_savepoint("v2");
    job.produce(3s);
    CHECK(!job.has_event(kind::base_named));
    job.store.percent = 0;
    job.produce(5s);
    REQUIRE(job.has_event(kind::base_named));
    job.lose_all();
    job.start();
    job.produce(8s); // these workers know of the name only from the archive
    job.lose_all();
    job.options.from = "v2";
    job.start();
    job.produce(2s);
    CHECK(job.completes());
    CHECK(job.key().line.number == 1);
}

TEST_CASE("an object is listed as complete only if it can be read, whenever a deletion dies") {
    using enum archive_request::kind;
    /// Another worker erases one more key before each call whose bit is set.
    struct raced : storage::key_value_wrapper {
        raced(memory_store& its, unsigned when) : key_value_wrapper(its), bits(when) {}
        std::vector<storage::apply_result> do_apply(std::span<const storage::batch> batches,
                                                    milliseconds timeout) override {
            step();
            return inner().apply_each(batches, timeout);
        }
        void step() {
            if (std::exchange(bits, bits / 2) % 2 == 0 || doomed.empty()) return;
            inner().erase(doomed.back());
            doomed.pop_back();
        }
        unsigned bits;
        std::vector<std::string> doomed;
    };
    const std::vector bytes(31, std::byte{'a'});
    const stream::archive_object object{0, {}, {1, wire::content_digest(bytes)}};
    for (unsigned when = 0; when < 256; ++when) {
        CAPTURE(when);
        memory_store store(1, {.max_key = 200, .max_value = 30, .keeps_acknowledged = true});
        const auto is_whole = [&] {
            return answer_to(store, "a", {}).listed == std::vector{std::pair(object, true)};
        };
        answer_to(store, "a", {put, object, bytes});
        const auto all = store.scan("").entries; // begun, done and two parts
        raced link(store, when);
        link.doomed = {all.at(0).key, all.at(3).key, all.at(2).key, all.at(1).key};
        answer_to(link, "a", {put, object, bytes});
        while (link.bits != 0) link.step();
        if (!is_whole()) answer_to(store, "a", {put, object, bytes});
        REQUIRE(is_whole());
        REQUIRE(answer_to(store, "a", {get, object}).bytes == bytes);
    }
}

TEST_CASE("the next owner uploads again an object that has lost a part") {
    scenario job(tally{}, live());
    job.produce(4s);
    job.run_for(3s);
    job.kill();
    for (const auto& each : job.store.all("archive/job/parts/")) job.store.erase(each.first);
    job.start();
    job.run_for(8s);
    CHECK(job.has_event(kind::archive_failed, "is missing"));
    job.remove_input();
    job.lose_all();
    job.start();
    job.produce(1s);
    CHECK(job.completes());
}

TEST_CASE("the objects of an archive: their bytes, their neighbours and what is refused") {
    using enum archive_request::kind;
    memory_store store(1, {.max_key = 200, .max_value = 30, .keeps_acknowledged = true});
    const std::vector bytes(31, std::byte{'a'});
    const stream::archive_object object{3, {2, 7}, {300, {0x11, 0x22}}};
    for (const char* job : {"a", "ab"})
        REQUIRE(answer_to(store, job, {put, object, bytes}).is_done);

    const std::string name = "3-2-7-300-17-34-";
    const std::string entry("\1\2\7\3\xac\2\x11\0\0\0\0\0\0\0\x22\0\0\0\0\0\0\0\2", 23);
    CHECK(store.get("archive/a/index/" + name + "begun").value == entry);
    CHECK(store.get("archive/a/index/" + name + "done").value == entry);
    CHECK(store.get("archive/a/parts/" + name + "0").value == std::string(30, 'a'));
    CHECK(store.get("archive/a/parts/" + name + "1").value == "a");

    CHECK(answer_to(store, "a", {put, object, std::vector(31, std::byte{'b'})}).is_lost);
    CHECK(store.get("archive/a/parts/" + name + "1").value == "a");
    CHECK(answer_to(store, "a", {erase, object}).is_done);
    CHECK(answer_to(store, "a", {}).listed.empty());
    store.put("archive/ab/index/foreign", entry);
    const auto other = answer_to(store, "ab", {});
    CHECK(other.listed == std::vector{std::pair(object, true)});
    CHECK(other.problem == "archive/ab/index/foreign is damaged");

    memory_store forgetful(1, {.max_key = 200, .max_value = 30});
    CHECK_THROWS_AS(archive_objects(forgetful, "a"), std::invalid_argument);
    for (const char* job : {"", "a/index"})
        CHECK_THROWS_AS(archive_objects(store, job), std::invalid_argument);
}

} // namespace job_archive_test
