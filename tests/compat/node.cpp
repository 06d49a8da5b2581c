// SPDX-License-Identifier: Apache-2.0
// node NAME INCARNATION FILE: a process that gossips a state and keeps it in FILE. It is compiled
// once for each VERSION of the application's types; versions.py runs the programs as a cluster.
// Commands and answers are lines; an answer ends with a dot.
//
//     from ADDRESS HEX   a datagram has come; no answer
//     now MS             it is MS now: what to send, as ADDRESS HEX
//     show               what a user sees, a line each
//     bytes              the state's canonical bytes
//     told               conflicts, and fields with newer values
//     stop               saves and ends
//     anything else      an edit, which is saved before it is told: see edit()
#include <crdt.hpp>
#include <gossip/engine.hpp>

#include <cereal/types/variant.hpp>

#include <array>
#include <chrono>
#include <cstdint>
#include <filesystem>
#include <fstream>
#include <iostream>
#include <iterator>
#include <sstream>
#include <string>
#include <variant>
#include <vector>

namespace crdt = joinery::crdt;
namespace gossip = joinery::gossip;
namespace wire = joinery::wire;
using text = std::string;

#ifndef VERSION
#define VERSION 3
#endif
// Version 2 adds, version 3 also removes and gives two names another type.

#if VERSION == 1
enum class colour : std::uint8_t { none, red, green };
#else
enum class colour : std::uint8_t { none, red, green, blue };
#endif

/// The value of a map: everybody keeps the members that he does not know.
struct device {
    text name;
    std::int32_t level = VERSION == 1 ? 3 : 7;
    colour lamp = colour::none;
#if VERSION < 3
    std::int32_t volume = 0;
    std::int32_t mark = 0;
#else
    text mark;
#endif
#if VERSION > 1
    text room;
#endif
    friend auto operator<=>(const device&, const device&) = default;
};

/// An element of a set: taken whole or not at all.
struct order {
    text number;
#if VERSION > 1
    std::int32_t cents = 0;
#endif
    friend auto operator<=>(const order&, const order&) = default;
};

/// An element that holds the members that it does not know, and so is taken everywhere.
struct task {
    text number;
#if VERSION == 2
    std::int32_t cents = 0;
#endif
    wire::unknown_members others = {};
    friend auto operator<=>(const task&, const task&) = default;
};

#if VERSION == 2
BOOST_HANA_ADAPT_STRUCT(task, number, cents, others);
#else
BOOST_HANA_ADAPT_STRUCT(task, number, others);
#endif
#if VERSION == 1
BOOST_HANA_ADAPT_STRUCT(device, name, level, lamp, volume, mark);
BOOST_HANA_ADAPT_STRUCT(order, number);
using note = std::variant<text>;
using height = std::int16_t;
#else
#if VERSION == 2
BOOST_HANA_ADAPT_STRUCT(device, name, level, lamp, volume, mark, room);
#else
BOOST_HANA_ADAPT_STRUCT(device, name, level, lamp, mark, room);
#endif
BOOST_HANA_ADAPT_STRUCT(order, number, cents);
using note = std::variant<text, std::int32_t>;
using height = std::int64_t;
#endif

/// A struct of CRDTs inside a map.
struct page {
    crdt::g_counter visits;
#if VERSION > 1
    crdt::g_counter likes;
#endif
    static constexpr std::string_view schema_name = "page";
    friend bool operator==(const page&, const page&) = default;
};
#if VERSION == 1
BOOST_HANA_ADAPT_STRUCT(page, visits);
#else
BOOST_HANA_ADAPT_STRUCT(page, visits, likes);
#endif

struct board {
    crdt::lww_map<text, device> devices;
    crdt::g_set<order> orders;
    crdt::g_set<task> tasks;
    crdt::g_map<text, page> pages;
    crdt::or_set<note> notes;
    crdt::max_register<height> high;
    crdt::g_counter visits;
#if VERSION < 3
    crdt::g_counter legacy;
    crdt::max_register<std::int32_t> top;
#else
    crdt::min_register<std::int32_t> top;
#endif
#if VERSION > 1
    crdt::g_counter likes;
#endif
    static constexpr std::string_view schema_name = "board";
    friend bool operator==(const board&, const board&) = default;
};
#if VERSION == 1
BOOST_HANA_ADAPT_STRUCT(board, devices, orders, tasks, pages, notes, high, visits, legacy, top);
#elif VERSION == 2
BOOST_HANA_ADAPT_STRUCT(board, devices, orders, tasks, pages, notes, high, visits, legacy, top,
                        likes);
#else
BOOST_HANA_ADAPT_STRUCT(board, devices, orders, tasks, pages, notes, high, visits, top, likes);
#endif

namespace {

using bytes = std::vector<std::byte>;

text hex(std::span<const std::byte> from) {
    constexpr const char* digits = "0123456789abcdef";
    text all;
    for (const std::byte each : from) {
        all += digits[std::to_integer<unsigned>(each) / 16];
        all += digits[std::to_integer<unsigned>(each) % 16];
    }
    return all;
}
bytes unhex(const text& from) {
    bytes all(from.size() / 2);
    for (std::size_t i = 0; i < all.size(); ++i)
        all[i] = static_cast<std::byte>(std::stoi(from.substr(2 * i, 2), nullptr, 16));
    return all;
}

class node {
public:
    node(const text& name, std::uint64_t incarnation, std::filesystem::path file)
        : engine_(settings(name, incarnation), incarnation), file_(std::move(file)) {
        std::ifstream in(file_, std::ios::binary);
        if (!in) return;
        bytes saved;
        for (std::istreambuf_iterator<char> at(in), end; at != end; ++at)
            saved.push_back(static_cast<std::byte>(*at));
        engine_.restore(saved, incarnation);
    }

    void save() const {
        const bytes all = engine_.snapshot();
        const std::filesystem::path fresh = file_.string() + ".new";
        std::ofstream(fresh, std::ios::binary)
            .write(reinterpret_cast<const char*>(all.data()),
                   static_cast<std::streamsize>(all.size()));
        std::filesystem::rename(fresh, file_);
    }

    void answer(const text& command, std::istream& in) {
        if (command == "now") {
            step(in);
        } else if (command == "show") {
            show();
        } else if (command == "bytes") {
            std::cout << hex(wire::encode_nested(engine_.state())) << '\n';
        } else if (command == "told") {
            while (const auto event = engine_.poll_event())
                if (event->kind == gossip::event_kind::conflict)
                    std::cout << "conflict\n";
                else if (event->kind == gossip::event_kind::newer_values)
                    std::cout << "newer " << event->names.at(0) << '\n';
        } else {
            edit(command, in);
            save();
        }
    }
    void receive(std::istream& in) {
        text from, datagram;
        in >> from >> datagram;
        engine_.receive(from, unhex(datagram), now_);
    }

private:
    static gossip::config settings(const text& name, std::uint64_t incarnation) {
        gossip::config made;
        made.name = made.address = name;
        made.incarnation = incarnation;
        made.seeds = {"a", "b", "c", "d"};
        return made;
    }

    void step(std::istream& in) {
        std::int64_t ms = 0;
        in >> ms;
        now_ = gossip::time_point(std::chrono::milliseconds(ms));
        engine_.tick(now_);
        std::array<std::byte, 1400> buffer{};
        while (const auto next = engine_.poll_outgoing(buffer))
            std::cout << next->to << ' ' << hex(std::span(buffer).first(next->size)) << '\n';
    }

    void count(crdt::g_counter board::* counter) {
        engine_.update(counter, [](auto& c, auto self) { return c.increment(self); });
    }

    void count_page(crdt::g_counter page::* counter) {
        engine_.update(&board::pages, [&](auto& pages, auto id) {
            return pages.update(id, "page", [&](page& one, auto self) {
                page delta;
                delta.*counter = (one.*counter).increment(self);
                return delta;
            });
        });
    }

    void edit(const text& what, std::istream& in) {
        if (what == "visits") {
            count(&board::visits);
#if VERSION < 3
        } else if (what == "legacy") {
            count(&board::legacy);
#endif
#if VERSION > 1
        } else if (what == "likes") {
            count(&board::likes);
#endif
        } else if (what == "order") {
            order made;
            in >> made.number;
#if VERSION > 1
            in >> made.cents;
#endif
            engine_.update(&board::orders, [&](auto& s, auto self) { return s.add(self, made); });
        } else if (what == "task") {
            task made;
            in >> made.number;
#if VERSION == 2
            in >> made.cents;
#endif
            engine_.update(&board::tasks, [&](auto& s, auto self) { return s.add(self, made); });
        } else if (what == "page.visits") {
            count_page(&page::visits);
#if VERSION > 1
        } else if (what == "page.likes") {
            count_page(&page::likes);
#endif
        } else if (what == "note" || what == "unnote") {
            const note made = read_note(in);
            engine_.update(&board::notes, [&](auto& s, auto self) {
                return what == "note" ? s.add(self, made) : s.remove(self, made);
            });
        } else if (what == "high") {
            height value = 0;
            in >> value;
            engine_.update(&board::high, [&](auto& r, auto self) { return r.assign(self, value); });
        } else if (what == "top") {
            std::int32_t value = 0;
            in >> value;
            engine_.update(&board::top, [&](auto& r, auto self) { return r.assign(self, value); });
        } else if (what == "device") {
            edit_device(in);
        } else {
            throw std::invalid_argument("version " + std::to_string(VERSION) + " has no " + what);
        }
    }

    /// device KEY STAMP MEMBER VALUE: reads it, changes a member, writes it; says which it read.
    void edit_device(std::istream& in) {
        text key, member, value;
        crdt::stamp_t stamp = 0;
        in >> key >> stamp >> member >> value;
        const device* old = engine_.state().devices.find(key);
        std::cout << (old != nullptr ? engine_.state().devices.stamp(key) : 0) << '\n';
        device changed = old != nullptr ? *old : device{};
        if (member == "name") changed.name = value;
        if (member == "level") changed.level = std::stoi(value);
        if (member == "lamp") changed.lamp = static_cast<colour>(std::stoi(value));
#if VERSION < 3
        if (member == "volume") changed.volume = std::stoi(value);
        if (member == "mark") changed.mark = std::stoi(value);
#else
        if (member == "mark") changed.mark = value;
#endif
#if VERSION > 1
        if (member == "room") changed.room = value;
#endif
        engine_.update(&board::devices,
                       [&](auto& m, auto self) { return m.put(self, stamp, key, changed); });
    }

    static note read_note(std::istream& in) {
        text made;
        in >> made;
#if VERSION > 1
        if (made[0] == '#') return std::stoi(made.substr(1));
#endif
        return made;
    }

    void show() const {
        const board& all = engine_.state();
        const auto number = [](const char* name, const auto& n) {
            if (n != 0) std::cout << name << ' ' << static_cast<std::int64_t>(n) << '\n';
        };
        number("visits", all.visits.value());
        number("high", all.high.value().value_or(0));
        number("top", all.top.value().value_or(0));
        all.devices.for_each([](const text& key, const device& d) {
            std::cout << key << ".level " << d.level << '\n'
                      << key << ".lamp " << static_cast<int>(d.lamp) << '\n'
                      << key << ".name " << d.name << '\n'
                      << key << ".mark " << d.mark << '\n';
#if VERSION < 3
            std::cout << key << ".volume " << d.volume << '\n';
#endif
#if VERSION > 1
            std::cout << key << ".room " << d.room << '\n';
#endif
        });
        for (const order& each : all.orders.elements()) {
            std::cout << "order " << each.number;
#if VERSION > 1
            if (each.cents != 0) std::cout << ' ' << each.cents;
#endif
            std::cout << '\n';
        }
        for (const task& each : all.tasks.elements()) {
            std::cout << "task " << each.number;
#if VERSION == 2
            if (each.cents != 0) std::cout << ' ' << each.cents;
#endif
            std::cout << '\n';
        }
        for (const auto& [key, each] : all.pages.entries()) {
            number("page.visits", each.visits.value());
#if VERSION > 1
            number("page.likes", each.likes.value());
#endif
        }
        for (const note& each : all.notes.elements()) {
            std::cout << "note ";
            if (each.index() != 0) std::cout << '#';
            std::visit([](const auto& inside) { std::cout << inside << '\n'; }, each);
        }
#if VERSION < 3
        number("legacy", all.legacy.value());
#endif
#if VERSION > 1
        number("likes", all.likes.value());
#endif
    }

    gossip::engine<board> engine_;
    std::filesystem::path file_;
    gossip::time_point now_{};
};

} // namespace

int main(int, char** argv) try {
    node self(argv[1], std::stoull(argv[2]), argv[3]);
    std::cout << '.' << std::endl;
    for (text line; std::getline(std::cin, line);) {
        std::istringstream in(line);
        text command;
        in >> command;
        if (command == "from") {
            self.receive(in);
            continue;
        }
        if (command == "stop") {
            self.save();
            break;
        }
        self.answer(command, in);
        std::cout << '.' << std::endl;
    }
} catch (const std::exception& why) {
    std::cout << "refused: " << why.what() << std::endl;
    return 3;
}
