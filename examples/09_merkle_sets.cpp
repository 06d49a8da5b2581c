// SPDX-License-Identifier: Apache-2.0
// Two large sets find the few elements in which they differ, with merkle/ alone: no CRDT and no
// engine. The traffic grows with the difference, not with the sets.
#include <joinery/merkle.hpp>
#include <joinery/wire.hpp>

#include <iostream>
#include <map>
#include <set>
#include <string>
#include <vector>

using namespace joinery;
using reconciler = merkle::reconciler<merkle::index>;

// Your data, and beside it an index of its ids and versions.
struct site {
    std::map<std::uint64_t, std::string> files;
    merkle::index index;
    std::set<std::string> to_send; // what the peer turned out to lack

    explicit site(const wire::keyed_hasher& hasher) : index(hasher) {}

    void add(const std::string& file) {
        const wire::digest version = wire::content_digest(wire::encode(file));
        const std::uint64_t id = version.lo; // in a map, the id would be the hash of the key alone
        files[id] = file;
        index.set(id, version);
    }

    void note(const std::vector<merkle::difference>& found) {
        for (const merkle::difference& each : found) to_send.insert(files.at(each.id));
    }
};

// One session. Questions and answers are bytes: if your network loses some, call retry() on the
// reconciler after a timeout.
bool compare(site& client, site& server) {
    reconciler session;
    const merkle::responder responder;
    const std::uint64_t client_id = 1; // any number that identifies the sender's address
    std::size_t traffic = 0;

    session.start(client.index);
    while (const auto question = session.poll(client.index)) {
        traffic += question->size();
        const auto answer = responder.receive(server.index, *question, client_id);
        server.note(answer.found);
        for (const std::vector<std::byte>& frame : answer.frames) {
            traffic += frame.size();
            client.note(session.receive(client.index, frame).found);
        }
    }
    std::cout << "compared " << client.files.size() << " files in " << traffic << " bytes\n";
    return session.status() == reconciler::state::done;
}

// merkle/ only finds the differences. Sending them is up to you.
void transfer(const site& from, site& to) {
    const std::vector<std::byte> message = wire::encode(from.to_send);
    for (const std::string& file : wire::decode<std::set<std::string>>(message)) {
        std::cout << "sent " << file << '\n';
        to.add(file);
    }
}

int main() {
    const wire::keyed_hasher hasher(wire::encode(std::string("a secret that both sites have")));
    site paris(hasher);
    site tokyo(hasher);
    for (int number = 0; number < 10'000; ++number) {
        const std::string file = "photo-" + std::to_string(number);
        paris.add(file);
        tokyo.add(file);
    }
    paris.add("louvre");
    paris.add("seine");
    tokyo.add("fuji");

    if (!compare(paris, tokyo)) return 1;
    transfer(paris, tokyo);
    transfer(tokyo, paris);

    const bool is_minimal = paris.to_send.size() == 2 && tokyo.to_send.size() == 1;
    const bool is_equal = paris.files == tokyo.files && paris.index.root() == tokyo.index.root();
    return is_minimal && is_equal ? 0 : 1;
}
