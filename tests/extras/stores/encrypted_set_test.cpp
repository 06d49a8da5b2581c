// SPDX-License-Identifier: Apache-2.0
// A document_set behind an encoded_backend, which reads its records one at a time.
#include "../support/scratch.hpp"
#include "../support/whole_files.hpp"

#include "../../support/disk.hpp"
#include <crdt/or_set.hpp>
#include <extras/encoded_backend.hpp>
#include <extras/sodium/sodium_keys.hpp>
#include <extras/zstd/zstd_compressor.hpp>
#include <gossip/document_set.hpp>
#include <storage/file_backend.hpp>
#include <storage/key_value_backend.hpp>
#include <testing/memory_store.hpp>

#include <doctest/doctest.h>

#include <chrono>
#include <cstdint>
#include <filesystem>
#include <map>
#include <memory>
#include <string>
#include <vector>

namespace encrypted_set_test {

using namespace joinery;
using doctest::Contains;
using extras_test::read_file;
using extras_test::write_file;
using std::filesystem::path;
using storage::store_failure;
using word_set = gossip::document_set<crdt::or_set<std::string>>;
using strings = std::vector<std::string>;

const std::string old_key = std::string(64, 'a') + '\n', new_key = std::string(64, 'b') + '\n';
const std::string plain = "plain\n";
const strings names{"secret-diary", "secret-plan"};

void add(word_set& set, const std::string& name, const std::string& word) {
    set.open(name)->update([&](auto& words, auto id) { return words.add(id, word); });
}
void fill(word_set set) {
    for (const std::string& name : names)
        for (const char* word : {"secret one", "secret two"}) add(set, name, word);
    set.erase("secret-erased");
}
void check_filled(word_set set) {
    CHECK(set.names() == names);
    for (const std::string& name : names) CHECK(set.open(name)->state().contains("secret two"));
    CHECK(set.status("secret-erased") == gossip::document_status::erased);
}

/// Counts the records that are read.
struct counting_backend : storage::file_backend {
    int* reads;

    auto read_one(const std::string& name) {
        ++*reads;
        return storage::file_backend::read_one(name);
    }
    auto read_durable(const std::string& name) { return read_one(name); }
};

/// A real folder, and a file of keys that is read at each use.
struct keyed_folder {
    extras_test::scratch place;
    path folder = place.path() / "set", key_file = place.path() / "keys";
    int reads = 0;

    extras::codec codec_of(const std::string& keys) const {
        write_file(key_file, keys);
        return {.keys = extras::sodium_keys({.file = key_file, .reload = {}})};
    }
    extras::encoded_backend backend(const std::string& keys) {
        reads = 0;
        return {counting_backend{storage::file_backend{folder}, &reads}, codec_of(keys)};
    }
    word_set start(const std::string& keys) { return word_set(backend(keys)); }

    std::map<std::string, std::string> files() const {
        std::map<std::string, std::string> all;
        for (const auto& each : std::filesystem::directory_iterator(folder))
            all[each.path().filename().string()] = read_file(each.path());
        return all;
    }
    bool shows_secret() const {
        return std::ranges::any_of(files(), [](const auto& file) {
            return file.first.contains("secret") || file.second.contains("secret");
        });
    }
    path a_document() const { return folder / files().lower_bound("d")->first; }
    static void damage_end_of(const path& file) {
        std::string bytes = read_file(file);
        bytes.at(bytes.size() - 20) ^= 1;
        write_file(file, bytes);
    }
};

TEST_CASE_FIXTURE(keyed_folder, "an encrypted set shows no name and no content in its files") {
    fill(start(old_key));
    CHECK_FALSE(shows_secret());
    const auto before = files();
    start(old_key);
    CHECK(reads == 2); // the note of the key, and the catalogue
    check_filled(start(old_key));
    CHECK(files() == before);
}

TEST_CASE_FIXTURE(keyed_folder, "a set with a wrong key or without its codec stays unchanged") {
    fill(start(old_key));
    SUBCASE("whole") {}
    SUBCASE("without its catalogue") { std::filesystem::remove(folder / "catalogue"); }
    const auto before = files();
    CHECK_THROWS_WITH_AS(start(new_key), Contains("a key that is not in"), store_failure);
    CHECK_THROWS_WITH_AS(word_set::salvage(backend(new_key)), Contains("a key"), store_failure);
    CHECK_THROWS_WITH_AS(word_set(storage::file_backend{folder}), Contains("no codec"),
                         store_failure);
    CHECK_THROWS_WITH_AS(word_set::salvage(storage::file_backend{folder}), Contains("no codec"),
                         store_failure);
    CHECK(files() == before);
}

TEST_CASE_FIXTURE(keyed_folder, "a start moves documents that nobody opens to the first key") {
    std::string earlier = plain;
    SUBCASE("from an old key") { fill(start(earlier = old_key)); }
    SUBCASE("from a plain set") { fill(word_set(storage::file_backend{folder})); }
    SUBCASE("from a compressed set") {
        fill(word_set(extras::encoded_backend(
            storage::file_backend{folder},
            {.compressor = extras::zstd_compressor(), .compress_from = SIZE_MAX})));
    }
    const auto before = files();
    CHECK_THROWS_AS(start(new_key), store_failure);
    CHECK(files() == before);

    start(new_key + earlier);
    CHECK_FALSE(shows_secret());
    start(new_key);
    CHECK(reads == 2);
    check_filled(start(new_key));
}

TEST_CASE_FIXTURE(keyed_folder, "a start finds what was written while the ring had another key") {
    std::string other;
    SUBCASE("a key") { other = new_key; }
    SUBCASE("none") { other = plain; }
    fill(start(old_key));
    {
        word_set set = start(old_key);
        write_file(key_file, other + old_key);
        add(set, names[0], "secret three");
        write_file(key_file, old_key + other);
    }
    start(old_key + other);
    CHECK_FALSE(shows_secret());
    CHECK(start(old_key).open(names[0])->state().contains("secret three"));
}

TEST_CASE_FIXTURE(keyed_folder, "a reader of all records neither sees the note nor outdates it") {
    fill(start(old_key));
    CHECK(backend(new_key + old_key).read_all().size() == names.size() + 1);
    start(old_key + new_key);
    check_filled(start(old_key));
}

TEST_CASE_FIXTURE(keyed_folder, "a note of the key that is damaged or deleted is written anew") {
    fill(start(old_key));
    SUBCASE("damaged") { damage_end_of(folder / storage::key_note_name); }
    SUBCASE("emptied") { write_file(folder / storage::key_note_name, ""); }
    SUBCASE("deleted") { std::filesystem::remove(folder / storage::key_note_name); }
    const std::string document = read_file(a_document());
    check_filled(start(old_key));
    CHECK(read_file(a_document()) == document);
    start(old_key);
    CHECK(reads == 2);
}

TEST_CASE_FIXTURE(keyed_folder, "a change of key passes over no file, and encrypts no ring") {
    fill(start(old_key));
    const path foreign = folder / "foreign";
    SUBCASE("unreadable") { std::filesystem::create_symlink("nowhere", foreign); }
    SUBCASE("keys") { write_file(foreign, new_key); }
    const auto before = files();
    CHECK_THROWS_WITH_AS(start(new_key + old_key + plain), Contains("foreign"), store_failure);
    CHECK(files() == before);
}

TEST_CASE_FIXTURE(keyed_folder, "a damaged document stays salvageable when its key is dropped") {
    std::string earlier;
    SUBCASE("a key") { earlier = old_key; }
    SUBCASE("none") { earlier = plain; }
    {
        word_set set = start(earlier);
        for (const char* word : {"secret one", "secret two"}) add(set, names[0], word);
    }
    damage_end_of(a_document());
    start(new_key + earlier);
    CHECK_FALSE(shows_secret());

    const std::string rewritten = read_file(a_document());
    std::filesystem::remove(folder / storage::key_note_name);
    CHECK_THROWS_AS(start(new_key).open(names[0]), gossip::document_damaged);
    CHECK(read_file(a_document()) == rewritten);
    CHECK(word_set::salvage(backend(new_key)).torn_bytes() > 0);
    CHECK(start(new_key).open(names[0])->state().contains("secret one"));
    CHECK_FALSE(shows_secret());
}

TEST_CASE_FIXTURE(keyed_folder, "an encrypted set is salvaged, also a second time") {
    fill(start(old_key));
    for (int times = 0; times < 2; ++times) {
        damage_end_of(folder / "catalogue");
        CHECK_THROWS_AS(start(old_key), gossip::document_damaged);
        word_set::salvage(backend(old_key));
        CHECK(start(old_key).names() == names);
    }
    CHECK_FALSE(shows_secret());
}

/// A whole frame, and then heads of frames. One of these ends where a file does, if that has
/// between `trailer` and `trailer + heads` more bytes.
std::string like_frames(std::uint64_t trailer, std::uint64_t heads) {
    extras::detail::record_frames frames{.link = std::string(16, 'x')};
    std::string text = frames.link;
    text += extras::detail::text_view(frames.add({}, "name", std::vector<std::byte>(1)));
    for (std::uint64_t left = heads; left > 0; --left) {
        const std::uint64_t size = 13 * left + trailer - 28;
        wire::writer w;
        w.fixed64(size);
        w.fixed32(static_cast<std::uint32_t>(wire::mix(~size)));
        text += extras::detail::text_view(w.bytes());
    }
    return text;
}

TEST_CASE_FIXTURE(keyed_folder, "no value or name makes a plain record pass for an encoded one") {
    std::string name = "name", word = "word";
    SUBCASE("a value") { word = like_frames(0, 200); }
    SUBCASE("a name") { name = like_frames(22, 16); }
    {
        word_set set(storage::file_backend{folder});
        add(set, name, word);
    }
    start(new_key + plain);
    CHECK(start(new_key).open(name)->state().contains(word));
}

TEST_CASE_FIXTURE(keyed_folder, "an encrypted file that has become garbage is damage") {
    fill(start(old_key));
    SUBCASE("a document") { write_file(a_document(), std::string(100, 'g')); }
    SUBCASE("the catalogue") { write_file(folder / "catalogue", std::string(100, 'g')); }
    CHECK(word_set::salvage(backend(new_key + old_key)).torn_bytes() >= 100);
    word_set set = start(new_key);
    for (const std::string& name : names) CHECK_NOTHROW(set.open(name));
}

TEST_CASE_FIXTURE(keyed_folder, "a torn write of an encrypted document is dropped, and counted") {
    fill(start(old_key));
    std::filesystem::resize_file(a_document(), std::filesystem::file_size(a_document()) - 5);
    std::string key = old_key;
    SUBCASE("under its key") {}
    SUBCASE("after a change of key") { start((key = new_key) + old_key); }
    {
        word_set set = start(key);
        for (const std::string& name : names) add(set, name, "secret two");
        CHECK(set.torn_bytes() > 0);
    }
    check_filled(start(key));
}

TEST_CASE_FIXTURE(keyed_folder, "while the file of keys is missing, a set throws store_failure") {
    fill(start(old_key));
    word_set set = start(old_key);
    std::filesystem::remove(key_file);
    CHECK_THROWS_AS(set.erase(names[0]), store_failure);
    CHECK_THROWS_AS(set.open(names[0]), store_failure);
    write_file(key_file, old_key);
    check_filled(std::move(set));
}

TEST_CASE_FIXTURE(keyed_folder, "an append to a record that was not read keeps its bytes") {
    const storage::store_request append{1, storage::store_request::kind::append, "log",
                                        std::vector<std::byte>(5)};
    for (const std::size_t size : {5U, 10U}) {
        extras::encoded_backend records = backend(old_key);
        records.record_names();
        CHECK(records.perform({&append, 1}).at(0).ok());
        CHECK(records.read_one("log").value().bytes.size() == size);
    }
}

TEST_CASE_FIXTURE(keyed_folder, "a change of key may be cut off at any call, and be taken back") {
    testing::disk filled(1);
    const auto start_on = [&](testing::disk& disk, const std::string& keys) {
        const auto how = codec_of(keys);
        return word_set(extras::encoded_backend(
            storage::basic_file_backend("/set", 10'000, disk.files()), how));
    };
    fill(start_on(filled, old_key));
    const std::string both = new_key + old_key;
    bool has_struck = true;
    for (std::uint64_t call = 1; has_struck; ++call)
        for (const std::string& kept : {new_key, old_key}) {
            CAPTURE(call);
            testing::disk disk(call);
            disk.roll_back(filled);
            disk.stop_after(call);
            try {
                start_on(disk, both);
            } catch (const store_failure&) { // NOLINT(bugprone-empty-catch)
            }
            has_struck = disk.is_stopped();
            disk.cut_power();
            start_on(disk, kept + both);
            disk.cut_power();
            check_filled(start_on(disk, kept));
        }
}

TEST_CASE_FIXTURE(keyed_folder, "a set refuses a database, also behind a codec") {
    storage::key_value_backend database(std::make_shared<testing::memory_store>(), "set/");
    CHECK_THROWS_WITH_AS(word_set(extras::encoded_backend(std::move(database), codec_of(old_key))),
                         Contains("use a storage::file_backend"), store_failure);
}

} // namespace encrypted_set_test
