// SPDX-License-Identifier: Apache-2.0
// A crash or a failure at each call that a set makes of its disk.
#include "../support/set_records.hpp"

#include <doctest/doctest.h>

#include <cerrno>
#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <utility>

namespace set_crash_test {

using namespace linked_sets;
using enum document_status;

/// Lets one call fail, when the count reaches 0.
struct failing_once : testing::disk_files {
    using path = std::filesystem::path;

    std::int64_t* calls_left;

    bool fails() const { return --*calls_left == 0; }
    int exists(const path& file) { return fails() ? -EIO : disk_files::exists(file); }
    int create(const path& file) { return fails() ? -EIO : disk_files::create(file); }
    int open(const path& file) { return fails() ? -EIO : disk_files::open(file); }
    int append(const path& file) { return fails() ? -EIO : disk_files::append(file); }
    int remove(const path& file) { return fails() ? -EIO : disk_files::remove(file); }
    int sync(int handle) { return fails() ? -EIO : disk_files::sync(handle); }
    int rename(const path& from, const path& to) {
        return fails() ? -EIO : disk_files::rename(from, to);
    }
    std::int64_t read(int handle, std::span<std::byte> to) {
        return fails() ? -EIO : disk_files::read(handle, to);
    }
    std::int64_t write(int handle, std::span<const std::byte> from) {
        return fails() ? -EIO : disk_files::write(handle, from);
    }
};

enum class fault : std::uint8_t {
    power_cut,
    kill,
    outage,     ///< all further calls of this step fail, and then the set goes on
    failed_call ///< only one does
};

using contents = std::map<std::string, std::pair<document_status, strings>>;

/// The status comes first, since opening the document would correct it.
contents contents_of(node& at) {
    contents all;
    for (const char* name : {"a", "b", "new"}) {
        const document_status status = at->status(name);
        all[name] = {status, at.keys(name)};
    }
    return all;
}

/// One call of an app, in a set whose documents "a" and "b" are saved.
class trial {
public:
    /// If `is_warm`, the run has written before, so that the step appends.
    trial(std::function<void(node&)> step, bool is_warm)
        : step_(std::move(step)), is_warm_(is_warm) {
        phone_.put("a", "milk");
        phone_.put("b", "milk");
        save_all(phone_);
        phone_.set.reset();
        prepared_ = phone_.disk;

        begin();
        before_ = contents_of(phone_);
        step_(phone_);
        phone_.restart();
        after_ = contents_of(phone_);
    }

    /// False if the step makes fewer calls.
    bool run(fault what, std::uint64_t call) {
        begin();
        if (what == fault::failed_call)
            calls_left_ = static_cast<std::int64_t>(call);
        else
            phone_.disk.stop_after(call);
        const bool has_returned = try_step();
        const bool has_struck =
            what == fault::failed_call ? calls_left_ <= 0 : phone_.disk.is_stopped();
        calls_left_ = -1;

        if (what == fault::power_cut || what == fault::kill || !phone_.set)
            check_next_start(what, has_returned);
        else
            check_going_on(has_returned);
        CHECK(records_of(phone_).size() - torn_records() == 1 + phone_->names().size());
        return has_struck;
    }

private:
    void begin() {
        phone_.set.reset();
        phone_.disk.roll_back(prepared_);
        const failing_once files{phone_.disk.files(), &calls_left_};
        phone_.set.emplace(storage::basic_file_backend("/set", 1U << 30U, files),
                           gossip::test_seed{++phone_.seed});
        if (is_warm_) phone_.put("a", "tea");
    }
    bool try_step() try {
        step_(phone_);
        return true;
    } catch (const storage::store_failure&) {
        return false;
    }

    void check_next_start(fault what, bool has_returned) {
        phone_.disk.stop_after(0);
        phone_.set.reset();
        what == fault::kill ? phone_.disk.kill(1) : phone_.disk.cut_power();
        phone_.start();
        const contents found = contents_of(phone_);
        CHECK((found == after_ || (!has_returned && is_as_before(found))));
        check_survives_crash();
    }
    void check_going_on(bool has_returned) {
        phone_.disk.kill(2); // no process of this test, so the disk only works again
        const contents found = contents_of(phone_);
        CHECK((has_returned ? found == after_ : is_as_before(found)));
        for (const char* name : {"b", "a", "new"})
            if (phone_->status(name) != erased) phone_.put(name, "later");
        check_survives_crash();
    }
    void check_survives_crash() {
        const contents shown = contents_of(phone_);
        phone_.crash();
        phone_.start();
        CHECK(contents_of(phone_) == shown);
    }
    /// A merge that has failed may leave its document unsent.
    bool is_as_before(contents found) const {
        if (found.at("a").first == unsent && after_.at("a").first == unsent)
            found.at("a").first = before_.at("a").first;
        return found == before_;
    }
    std::size_t torn_records() {
        std::size_t count = 0;
        for (const auto& [name, content] : records_of(phone_)) count += name.ends_with("-torn");
        return count;
    }

    std::function<void(node&)> step_;
    bool is_warm_;
    std::int64_t calls_left_ = -1;
    node phone_{1};
    testing::disk prepared_{0};
    contents before_, after_;
};

void try_each_call(const std::function<void(node&)>& step) {
    using enum fault;
    std::uint64_t faults = 0;
    for (const bool is_warm : {false, true}) {
        trial one(step, is_warm);
        for (const fault what : {power_cut, kill, outage, failed_call})
            for (std::uint64_t call = 1;; ++call, ++faults) {
                INFO("warm ", is_warm, ", fault ", static_cast<int>(what), ", call ", call);
                if (!one.run(what, call)) break;
            }
    }
    CHECK(faults >= 8);
}

note from_elsewhere() { return node(7).put("a", "imported"); }

TEST_CASE("set: a fault at any call of the disk leaves a step done or undone (rule S3)") {
    SUBCASE("create") {
        try_each_call([](node& at) { at.put("new", "rice"); });
    }
    SUBCASE("update") {
        try_each_call([](node& at) { at.put("a", "rice"); });
    }
    SUBCASE("merge") {
        try_each_call([other = from_elsewhere()](node& at) { at->open("a")->merge(other); });
    }
    SUBCASE("create by a merge") {
        try_each_call([other = from_elsewhere()](node& at) { at->open("new")->merge(other); });
    }
    SUBCASE("erase") {
        try_each_call([](node& at) { at->erase("a"); });
    }
    SUBCASE("forget") {
        try_each_call([](node& at) { at->forget("a"); });
    }
    SUBCASE("close") {
        try_each_call([](node& at) { at.set.reset(); });
    }
}

TEST_CASE("set: a fault at any call of a first write leaves a folder that opens") {
    bool has_returned = false;
    for (std::uint64_t call = 1; !has_returned; ++call) {
        node phone(call);
        phone.disk.stop_after(call);
        try {
            phone.put("a", "milk");
            has_returned = true;
        } catch (const storage::store_failure&) { // NOLINT(bugprone-empty-catch)
        }
        phone.crash();
        REQUIRE_NOTHROW(phone.start());
        if (has_returned) CHECK(phone->names() == strings{"a"});
    }
}

TEST_CASE("set: what a reopening shows of a failed write is durable (rule S4)") {
    int shown = 0;
    for (std::uint64_t call = 1; call < 8; ++call) {
        node phone(call, {.cache_bytes = 0});
        phone.put("a", "milk");
        phone.disk.stop_after(call);
        try {
            phone.put("a", "tea");
            continue;
        } catch (const storage::store_failure&) {
            phone.disk.kill(2); // no process of this test, so the disk only works again
        }
        for (int i = 0; i < 20; ++i) phone->open(std::to_string(i));
        const strings keys = phone.keys("a");
        shown += keys.size() == 2 ? 1 : 0;
        phone.crash();
        phone.start();
        CHECK(phone.keys("a") == keys);
    }
    CHECK(shown > 0);
}

} // namespace set_crash_test
