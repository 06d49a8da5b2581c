// SPDX-License-Identifier: Apache-2.0
// Who is in which room, in a browser. Each server holds the people who entered through it, and they
// leave when it is killed. docs/extras/presence.md runs three of them.
#include <joinery/extras/shared_replica.hpp>
#include <joinery/gossip/presence.hpp>

#include <httplib.h>

#include <iostream>
#include <stdexcept>
#include <string>
#include <string_view>
#include <thread>
#include <utility>

using namespace joinery;

using seat = std::pair<std::string, std::string>; // a room and a name

struct chat {
    gossip::presence<seat, std::string> online; // to a status
    static constexpr std::string_view schema_name = "chat";
};

// append() and textContent make text, whatever markup a name has.
constexpr const char* page = R"html(<!doctype html>
<html lang="en"><meta charset="utf-8"><title>Rooms</title>
<style>
  body { font: 16px/1.6 system-ui; margin: 2em; overflow-wrap: anywhere }
  main { display: flex; flex-wrap: wrap; gap: 1em; margin-top: 1em }
  section { border: 1px solid #aaa; border-radius: 8px; padding: 0 1em; min-width: 14em }
  small { color: #666; margin-left: .5em }
</style>
<h1>Rooms</h1>
<form>
  <label>Name <input name="name" required></label>
  <label>Room <input name="room" value="lobby" required></label>
  <button value="PUT">Enter</button> <button value="DELETE">Leave</button>
</form>
<p role="status"></p>
<main></main>
<script>
  const find = selector => document.querySelector(selector);
  function make(tag, ...children) {
    const made = document.createElement(tag);
    made.append(...children);
    return made;
  }
  const person = ({name, status, server}) =>
    make("p", make("bdi", name), make("small", `${status} on ${server}`));
  const section = ([room, people]) => make("section", make("h2", room), ...people.map(person));

  async function refresh() {
    try {
      const people = await (await fetch("people")).json();
      find("main").replaceChildren(...[...Map.groupBy(people, each => each.room)].map(section));
      find("[role=status]").textContent = `${people.length} online`;
    } catch {
      find("[role=status]").textContent = "This server does not answer.";
    }
    setTimeout(refresh, 500);
  }
  refresh();
  find("form").onsubmit = event => {
    event.preventDefault();
    const seat = new URLSearchParams(new FormData(event.target));
    fetch(`people?${seat}`, {method: event.submitter.value, body: ""});
  };
</script>
</html>)html";

std::string json_string(std::string_view text) {
    constexpr std::string_view hex = "0123456789abcdef";
    std::string json = "\"";
    for (const char each : text) {
        const auto byte = static_cast<unsigned char>(each);
        if (byte < ' ' || each == '"' || each == '\\')
            json += {'\\', 'u', '0', '0', hex[byte / 16], hex[byte % 16]};
        else
            json += each;
    }
    return json + '"';
}

std::string to_json(const gossip::presence_view<seat, std::string>& everyone) {
    std::string list;
    for (const auto& [key, status, owner] : everyone) {
        if (!list.empty()) list += ",\n ";
        list += "{\"room\": " + json_string(key.first) + ", \"name\": " + json_string(key.second) +
                ", \"status\": " + json_string(status) +
                ", \"server\": " + json_string(owner.name) + '}';
    }
    return '[' + list + "]\n";
}

seat seat_of(const httplib::Request& request) {
    return {request.get_param_value("room"), request.get_param_value("name")};
}

// cpp-httplib limits a body only if it is plain and states its length.
auto require_plain_body(const httplib::Request& request, httplib::Response& response) {
    using enum httplib::Server::HandlerResponse;
    const bool is_encoded =
        request.has_header("Transfer-Encoding") || request.has_header("Content-Encoding");
    const bool needs_length =
        request.method != "GET" && request.method != "HEAD" && request.method != "DELETE";
    if (!is_encoded && (!needs_length || request.has_header("Content-Length"))) return Unhandled;
    response.status = 411;
    return Handled;
}

int main(int argc, char** argv) try {
    extras::host host(argc, argv, "Shows who is in which room on --port PORT.");
    const auto port = static_cast<int>(host.number("port", 8080));
    extras::shared_replica<chat> replica(host);

    const auto watch = replica.watch(&chat::online, [&](const auto& change) {
        const auto& [room, name] = change.key;
        if (!change.before) host.log(extras::log_level::info, "enter", name + " enters " + room);
        if (!change.after) host.log(extras::log_level::info, "leave", name + " leaves " + room);
    });

    httplib::Server http;
    // The default, SO_REUSEPORT, would let a second process share the port unnoticed.
    http.set_socket_options([](int socket) {
        const int yes = 1;
        ::setsockopt(socket, SOL_SOCKET, SO_REUSEADDR, &yes, sizeof yes);
    });
    http.set_payload_max_length(1000).set_pre_routing_handler(require_plain_body);
    http.Get("/", [](const httplib::Request&, httplib::Response& response) {
        response.set_content(page, "text/html");
    });
    http.Get("/people", [&](const httplib::Request&, httplib::Response& response) {
        response.set_content(replica.present(&chat::online, to_json), "application/json");
    });
    http.Put("/people", [&](const httplib::Request& request, httplib::Response& response) {
        const seat who = seat_of(request);
        if (who.first.empty() || who.second.empty()) {
            response.status = 400;
            response.body = "expected /people?room=ROOM&name=NAME\n";
            return;
        }
        replica.put(&chat::online, who, request.body);
    });
    http.Delete("/people", [&](const httplib::Request& request, httplib::Response&) {
        replica.erase(&chat::online, seat_of(request));
    });
    if (!http.bind_to_port("127.0.0.1", port))
        throw std::runtime_error("cannot listen on port " + std::to_string(port));

    std::thread requests([&] { http.listen_after_bind(); });
    while (!http.is_running()) std::this_thread::yield(); // an earlier stop() would be ignored
    replica.wait_for_signal();
    http.stop();
    requests.join();
} catch (const std::exception& error) {
    std::cerr << error.what() << '\n';
    return 1;
}
