// SPDX-License-Identifier: Apache-2.0
// A node for Maelstrom, which runs the nodes of a distributed system as processes, plays the
// network between them, and judges what its clients have seen: tests/README.md has the commands.
//
//     13_maelstrom WORKLOAD    echo, unique-ids, broadcast, g-set, g-counter or pn-counter
//
// Messages are lines on stdin and stdout:
//     {"src":"c1","dest":"n1","body":{"type":"read","msg_id":7}}
// The nodes send each other the datagrams of their engines, in messages of the type gossip.
#include <joinery/crdt/g_set.hpp>
#include <joinery/crdt/pn_counter.hpp>
#include <joinery/crdt/struct.hpp>
#include <joinery/gossip/engine.hpp>
#include <joinery/wire/json.hpp> // to_hex, from_hex, and rapidjson, which cereal reads JSON with

#include <array>
#include <atomic>
#include <chrono>
#include <cstdint>
#include <exception>
#include <iostream>
#include <mutex>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <thread>
#include <utility>

namespace crdt = joinery::crdt;
namespace gossip = joinery::gossip;
namespace wire = joinery::wire;
using json = rapidjson::Value;

// What all nodes share. Each workload uses one field, or none.
struct contents {
    crdt::g_set<std::string> elements; // as JSON
    crdt::pn_counter total;
    static constexpr std::string_view schema_name = "contents";
};

std::string text(const json& value) {
    rapidjson::StringBuffer out;
    rapidjson::Writer<rapidjson::StringBuffer> writer(out);
    value.Accept(writer);
    return out.GetString();
}

std::string error(int code, const std::string& name) {
    return R"("type":"error","code":)" + std::to_string(code) + R"(,"text":")" + name + '"';
}

class node {
public:
    explicit node(std::string workload) : workload_(std::move(workload)) {}

    void tick(gossip::time_point now) {
        now_ = now;
        if (engine_) engine_->tick(now_);
        send_datagrams();
    }

    void receive(const std::string& line) {
        rapidjson::Document message;
        message.Parse(line.c_str());
        const json& body = message["body"];
        name_ = text(message["dest"]);
        const std::string type = body["type"].GetString();
        if (body.HasMember("msg_id")) {
            const std::string answer = answer_to(type, body);
            send_datagrams();
            send(text(message["src"]), answer + R"(,"in_reply_to":)" + text(body["msg_id"]));
        } else if (type == "gossip" && engine_) {
            const auto datagram = wire::from_hex(body["data"].GetString());
            engine_->receive(message["src"].GetString(), datagram, now_);
            send_datagrams();
        }
    }

private:
    // The body of an answer. "ok" means that this node has the change; the others get it as soon as
    // they can be reached. If the process dies before that, the change is lost: a gossip::replica
    // would have it on its disk.
    std::string answer_to(const std::string& type, const json& body) try {
        if (type == "tick") {
            tick(gossip::time_point(std::chrono::nanoseconds(body["now"].GetInt64())));
            return R"("type":"tick_ok")";
        }
        if (!engine_) return type == "init" ? start(body) : error(11, "temporarily-unavailable");

        if (type == "topology") return R"("type":"topology_ok")"; // the engine has its own
        if (type == "echo") return R"("type":"echo_ok","echo":)" + text(body["echo"]);
        if (type == "generate") return R"("type":"generate_ok","id":)" + new_id();
        if (type == "broadcast") {
            add(text(body["message"]));
            return R"("type":"broadcast_ok")";
        }
        if (type == "add") {
            if (workload_ == "g-set")
                add(text(body["element"]));
            else
                count(body["delta"].GetInt());
            return R"("type":"add_ok")";
        }
        if (type == "read") {
            if (workload_ == "broadcast") return R"("type":"read_ok","messages":)" + elements();
            return R"("type":"read_ok","value":)" + (workload_ == "g-set" ? elements() : total());
        }
        return error(10, "not-supported");
    } catch (const cereal::RapidJSONException&) { // a field is missing, or of another type
        return error(12, "malformed-request");
    }

    std::string start(const json& init) {
        gossip::config settings;
        settings.name = settings.address = init["node_id"].GetString();
        for (const json& each : init["node_ids"].GetArray())
            settings.seeds.emplace_back(each.GetString());
        // Members that were cut off are looked for every 50 intervals. The default, 200 ms, is too
        // slow here: Maelstrom wants all to be equal 10 s after it has healed the network.
        settings.interval = std::chrono::milliseconds(100);
        engine_.emplace(settings);
        return R"("type":"init_ok")";
    }

    // No other process has this replica's id.
    std::string new_id() {
        return '"' + std::to_string(engine_->self().value) + '-' + std::to_string(++ids_) + '"';
    }

    void add(const std::string& element) {
        engine_->update(&contents::elements,
                        [&](auto& elements, auto self) { return elements.add(self, element); });
    }
    void count(std::int64_t delta) {
        engine_->update(&contents::total, [&](auto& total, auto self) {
            return delta < 0 ? total.decrement(self, -delta) : total.increment(self, delta);
        });
    }

    // A read shows what has come to this node so far, so two nodes can answer differently. A
    // counter can even show a sum that it never had as a whole: do not decide by it what may be
    // taken away.
    std::string elements() const {
        std::string all;
        for (const std::string& each : engine_->state().elements.elements())
            all += (all.empty() ? "" : ",") + each;
        return '[' + all + ']';
    }
    std::string total() const {
        return std::to_string(static_cast<std::int64_t>(engine_->state().total.value()));
    }

    void send_datagrams() {
        std::array<std::byte, 1400> buffer{};
        while (const auto out = engine_ ? engine_->poll_outgoing(buffer) : std::nullopt) {
            const auto data = wire::to_hex(std::span(buffer).first(out->size));
            send('"' + out->to + '"', R"("type":"gossip","data":")" + data + '"');
        }
    }
    void send(const std::string& to, const std::string& body) {
        std::cout << R"({"src":)" << name_ << R"(,"dest":)" << to << R"(,"body":{)" << body << "}}"
                  << std::endl;
    }

    std::string workload_;
    std::string name_; // as JSON
    std::optional<gossip::engine<contents>> engine_;
    gossip::time_point now_{};
    std::uint64_t ids_ = 0;
};

int main(int argc, char** argv) {
    if (argc < 2) {
        std::cerr << "usage: 13_maelstrom WORKLOAD [--step]\n";
        return 2;
    }
    node here(argv[1]);
    const auto tick = [&] {
        here.tick(gossip::time_point(std::chrono::steady_clock::now().time_since_epoch()));
    };
    // With --step, time comes in messages too: tests play hours in seconds.
    std::atomic<bool> runs = argc == 2;
    std::mutex one_at_a_time;
    if (runs) tick();
    std::thread clock([&] {
        while (runs) {
            std::this_thread::sleep_for(std::chrono::milliseconds(10));
            const std::lock_guard lock(one_at_a_time);
            tick();
        }
    });
    for (std::string line; std::getline(std::cin, line);) {
        const std::lock_guard lock(one_at_a_time);
        try {
            here.receive(line);
        } catch (const std::exception& wrong) {
            std::cerr << "not understood: " << line << ": " << wrong.what() << '\n';
        }
    }
    runs = false;
    clock.join();
}
