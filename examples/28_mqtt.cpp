// SPDX-License-Identifier: Apache-2.0
// A set replicated over MQTT. Type "milk" to add it, "-milk" to remove it, and Ctrl-D to leave.
#include <joinery/crdt/or_set.hpp>
#include <joinery/gossip/engine.hpp>

#include <iostream>
#include <mosquitto.h>
#include <poll.h>
#include <set>
#include <unistd.h>

using namespace joinery;
using namespace std::chrono;
using item_set = crdt::or_set<std::string>;

gossip::time_point now() { return gossip::time_point(steady_clock::now().time_since_epoch()); }

// An address is a member's name, and a datagram is a QoS 0 message on joinery/TO/FROM.
struct member {
    std::string name;
    gossip::engine<item_set> engine;
};

member make_member(const std::vector<std::string>& names) { // its own name comes first
    for (const std::string& name : names)
        if (name.empty() || name.find_first_of("/+#") != std::string::npos ||
            mosquitto_validate_utf8(name.data(), int(name.size())) != MOSQ_ERR_SUCCESS)
            throw std::runtime_error("bad name '" + name + "': use UTF-8 text without /, + or #");
    return {names.front(), gossip::engine<item_set>({.name = names.front(), .seeds = names})};
}

void check(int result, const char* action) {
    if (result == MOSQ_ERR_SUCCESS) return;
    const char* const cause = mosquitto_strerror(result); // it reads errno
    std::clog << "cannot " << action << ": " << cause << '\n';
}

void on_connect(mosquitto* client, void* self, int result) { // a new session has no subscription
    std::clog << mosquitto_connack_string(result) << '\n';
    const std::string inbox = "joinery/" + static_cast<member*>(self)->name + "/+";
    if (result == 0) check(mosquitto_subscribe(client, nullptr, inbox.c_str(), 0), "subscribe");
}

void on_subscribe(mosquitto*, void*, int, int count, const int* granted) {
    if (count == 1 && *granted == 0x80) check(MOSQ_ERR_ACL_DENIED, "subscribe");
}

void on_message(mosquitto*, void* self, const mosquitto_message* message) {
    const std::string_view topic = message->topic, from = topic.substr(topic.rfind('/') + 1);
    const auto* bytes = static_cast<const std::byte*>(message->payload);
    static_cast<member*>(self)->engine.receive(from, {bytes, bytes + message->payloadlen}, now());
}

void publish_outgoing(member& self, mosquitto* client) {
    std::array<std::byte, 1400> buffer; // config.max_datagram
    while (const auto out = self.engine.poll_outgoing(buffer)) {
        if (mosquitto_want_write(client)) continue; // no backlog: the engine repairs what is lost
        const std::string topic = "joinery/" + out->to + '/' + self.name;
        mosquitto_publish(client, nullptr, topic.c_str(), int(out->size), buffer.data(), 0, false);
    }
}

// Takes one character, since std::getline would block on half a line. False at the end of input.
bool read_input(member& self, std::string& line) {
    char next = '\n';
    const bool is_open = read(STDIN_FILENO, &next, 1) == 1;
    if (next != '\n') line += next;
    if (next != '\n' || line.empty()) return is_open;
    self.engine.update([&](item_set& items, auto id) {
        return line.starts_with('-') ? items.remove(id, line.substr(1)) : items.add(id, line);
    });
    line.clear();
    return is_open;
}

void run(member& self, mosquitto* client, const char* host, int port) {
    auto& engine = self.engine;
    std::optional<wire::digest> shown;
    std::string line;
    gossip::time_point next_connect = now();
    for (bool has_input = true, has_left = false; !has_left;) {
        if (mosquitto_socket(client) < 0 && now() >= next_connect) {
            std::clog << "connecting to " << host << ':' << port << '\n';
            check(mosquitto_connect(client, host, port, /*keepalive=*/10), "connect");
            next_connect = now() + 1s;
        }
        engine.tick(now());
        while (const auto event = engine.poll_event()) {
            std::clog << name_of(event->kind) << ' ' << event->address << '\n';
            if (event->kind == gossip::event_kind::handed_over) has_left = true;
        }
        publish_outgoing(self, client);
        if (engine.caught_up() && shown != engine.root()) {
            shown = engine.root();
            for (const auto& item : engine.state().elements()) std::cout << '[' << item << ']';
            std::cout << std::endl;
        }

        pollfd sources[] = {{engine.caught_up() && has_input ? STDIN_FILENO : -1, POLLIN, 0},
                            {mosquitto_socket(client), POLLIN, 0}};
        auto timeout = std::clamp(ceil<milliseconds>(engine.next_deadline() - now()), 0ms, 200ms);
        poll(sources, 2, static_cast<int>(timeout.count()));
        mosquitto_loop(client, /*timeout=*/0, 1);
        if (sources[0].revents == 0) continue;
        has_input = read_input(self, line);
        if (!has_input) engine.leave(5s);
    }
}

int main(int argc, char** argv) try {
    const int port = argc > 3 ? std::atoi(argv[2]) : 0;
    if (port < 1 || port > 65535) throw std::runtime_error("usage: HOST PORT NAME MEMBER...");
    const std::vector<std::string> names(argv + 3, argv + argc);
    member self = make_member(names);
    self.engine.catch_up(std::set(names.begin(), names.end()).size()); // NAME may be a MEMBER too

    mosquitto_lib_init();
    const std::unique_ptr<mosquitto, void (*)(mosquitto*)> client(
        mosquitto_new(nullptr, /*clean_session=*/true, &self), mosquitto_destroy);
    mosquitto_connect_callback_set(client.get(), on_connect);
    mosquitto_subscribe_callback_set(client.get(), on_subscribe);
    mosquitto_message_callback_set(client.get(), on_message);
    run(self, client.get(), argv[1], port);
} catch (const std::exception& error) {
    std::cerr << error.what() << '\n';
    return 1;
}
