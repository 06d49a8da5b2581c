// SPDX-License-Identifier: Apache-2.0
#include "../../checkout.hpp"
#include "../../storage/bucket_backend.hpp"
#include "../support/child.hpp"
#include "../support/scratch.hpp"

#include <crdt/g_counter.hpp>
#include <crdt/g_map.hpp>
#include <extras/folder.hpp>
#include <extras/tool.hpp>
#include <gossip/replica.hpp>

#include <doctest/doctest.h>

#include <atomic>
#include <chrono>
#include <csignal>
#include <cstdint>
#include <deque>
#include <fcntl.h>
#include <filesystem>
#include <fstream>
#include <functional>
#include <iostream>
#include <set>
#include <span>
#include <sstream>
#include <string>
#include <sys/mman.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <thread>
#include <unistd.h>
#include <utility>
#include <vector>

namespace backup_test {

namespace crdt = joinery::crdt;
namespace extras = joinery::extras;
namespace gossip = joinery::gossip;
namespace storage = joinery::storage;
using extras_test::scratch;
using std::filesystem::path;
using namespace std::chrono_literals;

namespace {

using counts = crdt::g_map<std::string, crdt::g_counter>;
struct short_logs : gossip::replica_rules {
    static constexpr std::uint64_t least_log = 200;
};

std::uint64_t sum(const counts& of) {
    std::uint64_t all = 0;
    for (const auto& [key, count] : of.entries()) all += static_cast<std::uint64_t>(count.value());
    return all;
}

// A replica on a backend, which does its writes one at a time.
class node {
public:
    explicit node(storage::any_backend place, const std::string& name = "anna")
        : folder_(std::move(place)), replica_(identity(name)) {}
    explicit node(const path& folder, const std::string& name = "anna")
        : folder_(folder), replica_(identity(name)) {}

    const gossip::replica<counts, short_logs>* operator->() const { return &replica_; }
    std::uint64_t acknowledged() const { return acknowledged_; }

    /// One write, and an update when the last one is acknowledged.
    void step() {
        if (replica_.acknowledged(last_, gossip::by::here)) {
            acknowledged_ = sum(replica_.state());
            update(std::string(100, 'k') + std::to_string(acknowledged_ % 12));
        }
        write_one();
    }
    void add(const std::string& key) {
        update(key);
        while (!replica_.acknowledged(last_, gossip::by::here)) write_one();
    }
    void write_one() {
        replica_.tick(now_ += 1s);
        while (auto write = replica_.poll_store()) waiting_.push_back(std::move(*write));
        if (waiting_.empty()) return;
        folder_.push(std::move(waiting_.front()));
        waiting_.pop_front();
        while (!folder_.is_idle()) std::this_thread::sleep_for(50us);
        extras::tell(replica_, folder_.poll().value());
    }

private:
    gossip::identity identity(const std::string& name) {
        static std::uint64_t starts = 0;
        gossip::identity who;
        who.name = name;
        who.started_ms = ++starts;
        who.stored = folder_.take_records();
        return who;
    }
    void update(const std::string& key) {
        last_ = replica_.update([&](counts& all, crdt::replica_id me) {
            return all.update(me, key, [](auto& n, auto by) { return n.increment(by); });
        });
    }

    extras::folder folder_;
    gossip::replica<counts, short_logs> replica_;
    std::deque<storage::store_request> waiting_;
    gossip::ticket last_;
    gossip::time_point now_{};
    std::uint64_t acknowledged_ = 0;
};

struct answer {
    int status = 0;
    std::string out, err;
    bool refuses(const std::string& why) const {
        if (err.find(why) == std::string::npos) MESSAGE(err);
        return status == 1 && err.find(why) != std::string::npos;
    }
};
answer tool(const std::vector<std::string>& words) {
    std::vector<const char*> args{"tool"};
    for (const std::string& each : words) args.push_back(each.c_str());
    std::ostringstream out, err;
    const int status = joinery::tool<counts>(static_cast<int>(args.size()), args.data(), out, err);
    return {status, out.str(), err.str()};
}
void write(const path& file, const std::string& bytes) {
    std::ofstream(file, std::ios::binary) << bytes;
}
std::string log_in(const path& folder) {
    for (const auto& each : std::filesystem::directory_iterator(folder))
        if (each.path().filename().string().starts_with("replica-log-")) return each.path();
    return {};
}

// Anna has stored "milk", and the backup has it.
struct backed_up {
    backed_up() {
        node(anna).add("milk");
        REQUIRE(tool({"backup", anna, backup}).err == "");
    }
    scratch place;
    path anna = place.path() / "anna", backup = place.path() / "backup";
    path fresh = place.path() / "new" / "anna";
};

// Files before whose calls something else happens.
struct interrupted_files : storage::record_files {
    std::function<void()> meanwhile;
    int* syncs = nullptr;
    int open(const path& at) { return meanwhile(), record_files::open(at); }
    std::int64_t size(int handle) { return meanwhile(), record_files::size(handle); }
    std::int64_t read(int handle, std::span<std::byte> to) {
        return meanwhile(), record_files::read(handle, to);
    }
    int list(const path& at, std::vector<std::string>& names) {
        return meanwhile(), record_files::list(at, names);
    }
    int sync(int handle) { return ++*syncs, record_files::sync(handle); }
};

} // namespace

TEST_CASE("The tool shows the folder of a running replica, with its log") {
    const scratch place;
    node anna(place.path());
    anna.add("milk");
    anna.add("milk");
    const answer shown = tool({"show", place.path()});
    CHECK(shown.status == 0);
    CHECK(shown.out.starts_with("# replica: anna, id "));
    CHECK(shown.out.ends_with("\nmilk: 2\n"));
    CHECK(tool({"show", place.path() / "replica"}).out == shown.out);
    CHECK(tool({"export", place.path()}).out == "{\"milk\":2}\n");
    CHECK(tool({"show", scratch().path()}).refuses("no replica or worker"));
}

TEST_CASE("The tool shows the folder of a worker of release 0.2, and what is damaged") {
    const scratch place;
    std::filesystem::copy(joinery_test::checkout() / "tests/compat/stored/2-a92114e/job/data/ann",
                          place.path());
    CHECK(tool({"show", place.path()}).out ==
          "# worker\n# partition 0, job version 0: checkpoint here 99, committed 79, emitted 0\n"
          "a: 25\nb: 25\n");
    CHECK(tool({"backup", place.path(), scratch().path() / "b"}).refuses("not the folder of a re"));
    write(place.path() / "progress", "x");
    const answer shown = tool({"show", place.path()});
    CHECK(shown.refuses("records that cannot be read: progress"));
    CHECK(shown.out.find("\na: ") != std::string::npos);
}

TEST_CASE("A backup of a process under load has all that it acknowledged before") {
    const scratch place;
    const path anna = place.path() / "anna", backup = place.path() / "backup";
    void* shared = ::mmap(nullptr, 8, PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);
    REQUIRE(shared != MAP_FAILED);
    auto& acknowledged = *new (shared) std::atomic<std::uint64_t>(0);
    extras_test::child writer(place.path() / "output", [&]() -> int {
        ::alarm(280);
        for (node it(anna);; acknowledged = it.acknowledged()) it.step();
    });
    const auto until = std::chrono::steady_clock::now() + 240s;
    const auto has_time = [&] { return std::chrono::steady_clock::now() < until; };
    while (acknowledged == 0 && has_time()) std::this_thread::sleep_for(1ms);
    std::set<std::string> logs;
    for (int round = 0; round < 30 || logs.size() < 10; ++round) {
        REQUIRE_MESSAGE(has_time(), writer.output());
        logs.insert(log_in(anna));
        const std::uint64_t before = acknowledged;
        const answer made = tool({"backup", anna, backup});
        REQUIRE_MESSAGE(made.status == 0, made.err);
        const path restored = place.path() / std::to_string(round);
        REQUIRE(tool({"restore", backup, restored}).err == "");
        CHECK(sum(node(restored)->state()) >= before);
    }
    CHECK(tool({"restore", backup, anna}).refuses("another process uses"));
    writer.signal(SIGKILL);
    CHECK(writer.wait() == -SIGKILL);
    CHECK(tool({"backup", anna, backup}).status == 0);
    CHECK(tool({"diff", anna, backup}).status == 0);
    ::munmap(shared, 8);
}

TEST_CASE("A folder is read whole and synced, whatever its replica does between two calls") {
    const scratch place;
    node anna(place.path());
    anna.add("milk");
    std::set<std::string> logs;
    for (std::uint64_t seed = 0; seed < 36; ++seed) {
        CAPTURE(seed);
        gossip::random chance(seed);
        int syncs = 0;
        std::uint64_t calls = 0;
        interrupted_files files;
        files.syncs = &syncs;
        files.meanwhile = [&] {
            if (calls++ != seed % 12) return;
            for (auto left = 1 + chance.below(24); left > 0; --left) anna.step();
        };
        const std::uint64_t before = anna.acknowledged();
        const auto records = extras::detail::live_folder(place.path(), files)
                                 .read_at_once(gossip::is_replica_record);
        const gossip::stored_replica<counts> found(records);
        CHECK(found.damage() == "");
        CHECK(sum(found.state()) >= before);
        CHECK(syncs == static_cast<int>(records.size()) + 1);
        logs.insert(log_in(place.path()));
    }
    CHECK(logs.size() > 5);
    CHECK(std::filesystem::file_size(place.path() / "replica") < 1000); // the state is in pieces
}

TEST_CASE_FIXTURE(backed_up, "A restored replica uses no dot of its former life") {
    // The backup of a folder that keeps its id at a restart.
    const crdt::replica_id former = node(anna)->self();
    node original(anna);
    REQUIRE(original->self() == former);
    original.add("milk");
    std::set<crdt::replica_id> ids{former};
    counts all = original->state();
    for (const char* name : {"anna", "anna", "bert"}) {
        std::filesystem::remove_all(fresh);
        REQUIRE(tool({"restore", backup, fresh}).err == "");
        CHECK(tool({"verify", fresh}).status == 0);
        node restored(fresh, name);
        CHECK(sum(restored->state()) == 1);
        CHECK(ids.insert(restored->self()).second);
        restored.add("milk");
        crdt::merge(all, restored->state());
    }
    CHECK(sum(all) == 5);
}

TEST_CASE("A replica on a backend without birth times survives a restore that nobody sees") {
    using storage_test::bucket_backend;
    storage_test::bucket bucket;
    node(bucket_backend(bucket), "anna").add("milk");
    const auto copy = bucket.objects;
    counts all;
    for (int life = 0; life < 2; ++life) {
        bucket.objects = copy;
        node anna{bucket_backend(bucket)};
        anna.add("milk");
        crdt::merge(all, anna->state());
    }
    CHECK(sum(all) == 3);
    CHECK(sum(node(bucket_backend(bucket))->state()) == 2);
}

TEST_CASE_FIXTURE(backed_up, "No backup with a changed or missing byte is restored") {
    const std::string whole = extras::detail::read_file(backup);
    CHECK(tool({"show", backup}).out == "# a backup of anna\nmilk: 1\n");
    for (std::size_t i = 0; i < whole.size(); ++i) {
        std::string changed = whole;
        changed[i] = static_cast<char>(changed[i] ^ 1);
        for (const std::string& bytes : {changed, whole.substr(0, i)}) {
            write(backup, bytes);
            const bool begins = bytes.starts_with("JOINERY-BACKUP");
            CHECK(tool({"restore", backup, fresh})
                      .refuses(begins ? "damaged or incomplete" : "not a backup"));
        }
    }
    write(backup, whole + '\n');
    CHECK(tool({"restore", backup, fresh}).refuses("damaged or incomplete"));
    extras::detail::replace_file(backup, extras::detail::backup_file::encode({}));
    CHECK(tool({"restore", backup, fresh}).refuses("no whole replica"));
    CHECK_FALSE(std::filesystem::exists(fresh));
}

TEST_CASE_FIXTURE(backed_up, "A restore changes no folder that has anything in it") {
    CHECK(tool({"restore", backup, backup}).refuses("is not a folder"));
    CHECK(tool({"restore", backup, anna}).refuses("is not empty"));
    CHECK(tool({"restore", backup, place.path()}).refuses("is not empty"));
    CHECK_FALSE(std::filesystem::exists(place.path() / ".lock"));
    std::filesystem::create_directories(fresh / "lost+found");
    {
        const storage::file_backend user(fresh);
        CHECK(tool({"restore", backup, fresh}).refuses("another process uses"));
    }
    extras_test::child full(place.path() / "output", [&] {
        ::signal(SIGXFSZ, SIG_IGN);
        const ::rlimit small{40, 40};
        ::setrlimit(RLIMIT_FSIZE, &small);
        return tool({"restore", backup, fresh}).status;
    });
    CHECK(full.wait() == 1);
    CHECK(tool({"restore", backup, fresh}).err == "");
}

TEST_CASE_FIXTURE(backed_up, "A damaged folder does not replace a good backup") {
    CHECK(tool({"backup", anna, anna / "replica"}).refuses("must lie outside"));
    std::ofstream(log_in(anna), std::ios::app) << "torn";
    const answer torn = tool({"backup", anna, backup});
    CHECK(torn.status == 0);
    CHECK(torn.err.find("no whole entry") != std::string::npos);
    std::filesystem::remove(log_in(anna));
    CHECK(tool({"backup", anna, backup}).refuses("the log is missing"));
    write(anna / "replica", "damaged");
    CHECK(tool({"backup", anna, backup}).refuses("the snapshot is damaged"));
    CHECK(tool({"verify", anna}).status == 1);
    CHECK(tool({"export", backup}).out == "{\"milk\":1}\n");
}

TEST_CASE_FIXTURE(backed_up, "A damaged log fails each command, also after a start") {
    node(anna).add("eggs");
    const std::string log = log_in(anna), whole = extras::detail::read_file(log);
    const std::string last = extras::detail::read_file(backup);
    for (const std::size_t at : {std::size_t{0}, whole.size() / 2, whole.size() - 9}) {
        std::string changed = whole;
        changed[at] = static_cast<char>(changed[at] ^ 1);
        write(log, changed);
        CHECK(tool({"backup", anna, backup, "--force"}).refuses("is damaged at byte"));
        CHECK(tool({"merge", backup, anna}).refuses("is damaged at byte"));
        for (const char* each : {"show", "verify", "export"}) CHECK(tool({each, anna}).status == 1);
    }
    node(anna).add("tea");
    CHECK(tool({"backup", anna, backup}).refuses("move the damaged file away"));
    CHECK(extras::detail::read_file(backup) == last);
    CHECK(std::filesystem::remove(log));
    CHECK(tool({"backup", anna, backup}).status == 0);
    write(anna / "replica-spare-0", "damaged");
    CHECK(tool({"backup", anna, backup}).refuses("replica-spare-0 is damaged"));
}

TEST_CASE_FIXTURE(backed_up, "A replica that has started empty replaces no backup unasked") {
    const path other = place.path() / "other";
    node empty(fresh);
    while (!std::filesystem::exists(fresh / "replica")) empty.write_one();
    CHECK(tool({"backup", fresh, backup}).refuses("--force replaces it"));
    for (int night = 0; night < 2; ++night) CHECK(tool({"backup", fresh, other}).status == 0);
    write(other, "under another key");
    CHECK(tool({"backup", fresh, other}).refuses("--force replaces it"));
    empty.add("tea");
    CHECK(tool({"backup", fresh, other}).status == 0);
    CHECK(tool({"backup", fresh, backup}).refuses("--force replaces it"));
    CHECK(tool({"export", backup}).out == "{\"milk\":1}\n");
    CHECK(tool({"backup", fresh, backup, "--force"}).status == 0);
    CHECK(tool({"export", backup}).out == "{\"tea\":1}\n");
}

TEST_CASE_FIXTURE(backed_up, "A replica that has not caught up is not backed up unasked") {
    node(anna).add("tea");
    write(anna / "replica-joining", "");
    for (const path& to : {backup, place.path() / "dated", path("-")})
        CHECK(tool({"backup", anna, to}).refuses("has not caught up"));
    CHECK(tool({"export", backup}).out == "{\"milk\":1}\n");
    CHECK(tool({"backup", anna, backup, "--force"}).status == 0);
    CHECK(tool({"export", backup}).out == "{\"milk\":1,\"tea\":1}\n");
}

TEST_CASE_FIXTURE(backed_up, "The tool writes to a pipe and through a link, and replaces neither") {
    const path pipe = place.path() / "pipe", link = place.path() / "link";
    const std::string whole = extras::detail::read_file(backup);
    REQUIRE(::mkfifo(pipe.c_str(), 0600) == 0);
    const int reader = ::open(pipe.c_str(), O_RDONLY | O_NONBLOCK);
    CHECK(tool({"backup", anna, pipe}).status == 0);
    std::string came(whole.size(), 0);
    CHECK(::read(reader, came.data(), came.size()) > 0);
    CHECK(came == whole);
    CHECK(tool({"merge", pipe, anna}).status == 0);
    CHECK(std::filesystem::is_fifo(pipe));
    ::close(reader);

    std::filesystem::create_symlink("target", link);
    CHECK(tool({"backup", anna, link}).refuses("neither a file nor a pipe"));
    CHECK(tool({"backup", anna, place.path()}).refuses("neither a file nor a pipe"));
    for (const char* each : {"target", "target.new"}) write(place.path() / each, "");
    CHECK(tool({"backup", anna, link}).status == 0);
    CHECK(extras::detail::read_file(place.path() / "target") == whole);
    CHECK(std::filesystem::exists(place.path() / "target.new"));
    std::filesystem::remove(link);
    std::filesystem::create_symlink(anna / "replica", link);
    CHECK(tool({"backup", anna, link}).refuses("must lie outside"));
}

TEST_CASE("A file that the tool reads is closed on exec") {
    const extras_test::scratch place;
    const std::string pipe = (place.path() / "pipe").string(), text(100'000, 'x');
    REQUIRE(::mkfifo(pipe.c_str(), 0600) == 0);
    std::string came;
    std::thread reader([&] { came = extras::detail::read_file(pipe); });
    const int writer = ::open(pipe.c_str(), O_WRONLY | O_CLOEXEC);
    CHECK(::write(writer, text.data(), text.size()) > 0); // more than the pipe holds
    std::error_code gone;
    for (const auto& each : std::filesystem::directory_iterator("/proc/self/fd"))
        if (std::filesystem::read_symlink(each, gone).filename() == "pipe")
            CHECK(::fcntl(std::stoi(each.path().filename().string()), F_GETFD) == FD_CLOEXEC);
    ::close(writer);
    reader.join();
    CHECK(came == text);
}

TEST_CASE_FIXTURE(backed_up, "A dash is the standard output or input, and a failed write counts") {
    std::stringbuf streamed(tool({"backup", anna, "-"}).out);
    REQUIRE(streamed.str() == extras::detail::read_file(backup));
    std::streambuf* const usual = std::cin.rdbuf(&streamed);
    CHECK(tool({"restore", "-", fresh}).err == "");
    CHECK(tool({"verify", "-"}).status == 1); // nothing is left
    std::cin.rdbuf(usual);
    CHECK(tool({"diff", anna, fresh}).status == 0);
    CHECK(tool({"restore", backup, "-"}).refuses("needs a folder"));

    std::ostream broken(nullptr);
    for (const auto& args : {std::vector{"tool", "backup", anna.c_str(), "-"},
                             std::vector{"tool", "export", anna.c_str()}})
        CHECK(joinery::tool<counts>(static_cast<int>(args.size()), args.data(), broken, broken) ==
              1);
}

} // namespace backup_test
