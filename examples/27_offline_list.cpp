// SPDX-License-Identifier: Apache-2.0
// A shopping list that is edited offline and synced over HTTP; see docs/core/sync.md.
#include <joinery/crdt/or_set.hpp>
#include <joinery/gossip/sync.hpp>
#include <joinery/wire.hpp>

#include <fcntl.h>
#include <httplib.h>
#include <unistd.h>

#include <filesystem>
#include <fstream>
#include <iostream>
#include <mutex>
#include <random>
#include <thread>

using namespace joinery;
using list = crdt::or_set<std::string>;
using std::filesystem::path;

struct state_file {
    BOOST_HANA_DEFINE_STRUCT(state_file, (std::uint64_t, incarnation), (std::uint64_t, saves),
                             (list, items));
};

auto as_bytes(const std::string& text) { return std::as_bytes(std::span(text)); }
std::string as_text(const std::vector<std::byte>& bytes) {
    return {reinterpret_cast<const char*>(bytes.data()), bytes.size()};
}

template <class T>
std::optional<T> load(const path& file) {
    if (!exists(file)) return std::nullopt;
    std::ifstream in(file, std::ios::binary);
    return wire::decode<T>(as_bytes({std::istreambuf_iterator<char>(in), {}}));
}
void flush_to_disk(const path& file) {
    const int fd = ::open(file.c_str(), O_RDONLY);
    const bool is_flushed = ::fsync(fd) == 0;
    if (::close(fd) != 0 || !is_flushed) throw std::runtime_error("cannot flush " + file.string());
}
void store(const path& file, const auto& value) {
    const path next = file.string() + ".next";
    if (!(std::ofstream(next, std::ios::binary) << as_text(wire::encode(value)) << std::flush))
        throw std::runtime_error("cannot write " + next.string());
    flush_to_disk(next);
    rename(next, file);
    flush_to_disk(absolute(file).parent_path());
}

void serve(const path& file, int port) {
    gossip::document<list> doc(load<list>(file).value_or(list{}));
    const auto save = [&](const list& news) { // before the client hears that it has arrived
        store(file, crdt::join(doc.state(), news));
        return true;
    };
    std::mutex mutex;
    httplib::Server http;
    http.set_payload_max_length(1 << 20);
    http.Post("/sync", [&](const httplib::Request& request, httplib::Response& response) {
        const std::lock_guard lock(mutex);
        response.body = as_text(doc.answer(as_bytes(request.body), save));
    });
    if (!http.listen("127.0.0.1", port)) throw std::runtime_error("cannot listen on that port");
}

bool sync_with(gossip::document<list>& doc, int port, std::uint64_t seed) {
    httplib::Client http("127.0.0.1", port);
    const auto post = [&](const std::vector<std::byte>& request) {
        for (int attempt = 0; attempt < 25; ++attempt) { // a request is safe to repeat
            const auto reply = http.Post("/sync", as_text(request), "application/octet-stream");
            if (reply && reply->status == 200) return reply->body;
            std::this_thread::sleep_for(std::chrono::milliseconds(200));
        }
        throw std::runtime_error("the server does not answer");
    };
    gossip::sync_session session(doc, seed);
    while (const auto request = session.request()) session.receive(as_bytes(post(*request)));
    if (session.status() != gossip::sync_status::done) std::cerr << session.reason() << '\n';
    return session.status() == gossip::sync_status::done;
}

int run(const path& file, const path& lease_file, std::string_view verb, const std::string& what) {
    std::random_device entropy;
    std::uniform_int_distribution<std::uint64_t> random;
    const state_file stored = load<state_file>(file).value_or(state_file{});
    std::optional<crdt::lease> lease = load<crdt::lease>(lease_file);
    if (lease && lease->incarnation != stored.incarnation) lease.reset();
    const auto incarnation = crdt::next_incarnation(lease, stored.saves, random(entropy));
    const auto me = crdt::replica_id::of("device", incarnation);

    gossip::document<list> doc(stored.items);
    if (verb == "add") doc.update(me, [&](list& all, auto id) { return all.add(id, what); });
    if (verb == "remove") doc.update(me, [&](list& all, auto id) { return all.remove(id, what); });
    const bool has_failed = verb == "sync" && !sync_with(doc, std::stoi(what), random(entropy));

    // The lease is always clean, because no edit is sent before it is saved.
    store(lease_file, crdt::lease{incarnation, true, stored.saves + 1});
    store(file, state_file{incarnation, stored.saves + 1, doc.state()});
    for (const std::string& item : doc.state().elements()) std::cout << item << '\n';
    return has_failed ? 1 : 0;
}

int main(int argc, char** argv) try {
    const std::string_view verb = argc > 3 ? argv[argc - 2] : "";
    if (argc == 4 && verb == "serve")
        serve(argv[1], std::stoi(argv[3]));
    else if (argc == 5 && (verb == "add" || verb == "remove" || verb == "sync"))
        return run(argv[1], argv[2], verb, argv[4]);
    else
        throw std::runtime_error("usage: FILE serve PORT, or FILE LEASE (add ITEM | remove ITEM | "
                                 "sync PORT)\nKeep LEASE out of backups.");
} catch (const std::exception& error) {
    std::cerr << error.what() << '\n';
    return 1;
}
