// SPDX-License-Identifier: Apache-2.0
// The routes that need no database. Reads are local. Sessions, flags and visits are answered once
// a majority of the disks has them; the counts of the rate limit wait for nobody.
#pragma once

#include "http.hpp"
#include "state.hpp"

#include <joinery/extras/shared_replica.hpp>

#include <sodium.h>

#include <array>
#include <chrono>
#include <cstdint>
#include <string>
#include <string_view>

namespace service {

namespace extras = joinery::extras;
namespace gossip = joinery::gossip;

struct limits {
    std::uint64_t rate = 100;          ///< requests of one user in a window, on all processes
    std::uint64_t entries = 1'000'000; ///< of the state, tombstones included
};

class api {
public:
    api(extras::shared_replica<state>& shared, limits chosen) : shared_(shared), limits_(chosen) {}

    void add_routes(httplib::Server& server) {
        const auto to = [this](void (api::*handler)(const Request&, Response&)) {
            return [this, handler](const Request& in, Response& out) { (this->*handler)(in, out); };
        };
        server.Post("/sessions", to(&api::log_in));
        server.Get("/session", to(&api::show_session));
        server.Delete("/session", to(&api::log_out));
        server.Get("/hello", to(&api::hello));
        server.Get("/flags", to(&api::list_flags));
        server.Get("/flags/(.{1,100})", to(&api::show_flag));
        server.Put("/flags/(.{1,100})", to(&api::set_flag));
        server.Get("/visits", to(&api::show_visits));
        server.Post("/visits", to(&api::count_visit));
    }

private:
    void log_in(const Request& request, Response& response) {
        const std::string user = checked_name(request.body);
        check_room();
        count_request(user);
        const std::string token = new_token();
        commit(shared_.update(&state::sessions, [&](session_map& sessions, crdt::replica_id me) {
            return sessions.put(me, shared_.next_stamp(), token, user);
        }));
        response.status = 201;
        response.set_content(R"({"token": ")" + token + R"(", "expires_in": )" +
                                 std::to_string(session_seconds) + "}\n",
                             "application/json");
    }
    void show_session(const Request& request, Response& response) {
        reply(response, 200, user_of(request));
    }
    void log_out(const Request& request, Response& response) {
        user_of(request); // an unknown token must not leave a tombstone
        commit(shared_.update(&state::sessions, [&](session_map& sessions, crdt::replica_id me) {
            return sessions.erase(me, shared_.next_stamp(), token_of(request));
        }));
        response.status = 204;
    }

    void hello(const Request& request, Response& response) {
        const std::string user = user_of(request);
        count_request(user);
        const bool beta = shared_.read([](const state& s) { return is_on(s.flags, "beta"); });
        reply(response, 200, (beta ? "Welcome to the beta, " : "Hello, ") + user);
    }

    void list_flags(const Request&, Response& response) {
        std::string lines;
        for (const auto& [name, on] :
             shared_.read([](const state& s) { return s.flags.entries(); }))
            lines += name + (on ? " on\n" : " off\n");
        response.set_content(lines, "text/plain");
    }
    void show_flag(const Request& request, Response& response) {
        const std::string name = checked_name(request.matches[1]);
        const bool on = shared_.read([&](const state& s) { return is_on(s.flags, name); });
        reply(response, 200, on ? "on" : "off");
    }
    void set_flag(const Request& request, Response& response) {
        const std::string name = checked_name(request.matches[1]);
        if (request.body != "on" && request.body != "off")
            throw http_error(400, "a flag is on or off");
        if (!shared_.read([&](const state& s) { return s.flags.contains(name); })) check_room();
        commit(shared_.update(&state::flags, [&](flag_map& flags, crdt::replica_id me) {
            return flags.put(me, shared_.next_stamp(), name, request.body == "on");
        }));
        response.status = 204;
    }

    void show_visits(const Request&, Response& response) {
        const auto visits = shared_.read([](const state& s) { return s.visits.value(); });
        reply(response, 200, crdt::to_string(visits));
    }
    void count_visit(const Request&, Response& response) {
        commit(shared_.update(&state::visits, [](crdt::g_counter& visits, crdt::replica_id me) {
            return visits.increment(me);
        }));
        response.status = 204;
    }

    static void commit(const extras::update_handle& update) {
        if (!update.wait(gossip::by::majority_stored, std::chrono::seconds(2)))
            throw http_error(503, "no majority has confirmed the write; it may still take effect");
    }
    void check_room() const {
        if (shared_.statistics().entries >= limits_.entries)
            throw http_error(507, "the service is full");
    }
    /// The test and the count are one update, so the threads of a process cannot overshoot.
    void count_request(const std::string& user) {
        const std::string prefix = user + "/" + std::to_string(now_ms() / window_ms) + "/";
        const std::string mine = prefix + shared_.name();
        shared_.update(&state::requests, [&](request_map& requests, crdt::replica_id me) {
            if (total(requests, prefix) >= limits_.rate) throw http_error(429, "too many requests");
            const std::uint64_t* before = requests.find(mine);
            return requests.put(me, shared_.next_stamp(), mine, before ? *before + 1 : 1);
        });
    }
    std::string user_of(const Request& request) const {
        const std::string token = token_of(request);
        return shared_.read([&](const state& s) {
            const std::string* user = s.sessions.find(token, now_ms());
            if (user == nullptr) throw http_error(401, "no such session");
            return *user;
        });
    }

    static std::string token_of(const Request& request) {
        constexpr std::string_view scheme = "Bearer ";
        const std::string header = request.get_header_value("Authorization");
        return header.starts_with(scheme) ? header.substr(scheme.size()) : "";
    }
    static std::string new_token() {
        std::array<unsigned char, 16> bytes{};
        std::array<char, 33> hex{};
        ::randombytes_buf(bytes.data(), bytes.size());
        return ::sodium_bin2hex(hex.data(), hex.size(), bytes.data(), bytes.size());
    }

    extras::shared_replica<state>& shared_;
    limits limits_;
};

} // namespace service
