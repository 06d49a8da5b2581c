// SPDX-License-Identifier: Apache-2.0
// Two carts in one process that hand each other datagrams. A real program sends them over UDP.
#include "state.hpp"

#include <algorithm>
#include <iostream>
#include <map>
#include <utility>

int main() {
    std::map<std::string, shared_cart> carts;
    carts.try_emplace("anna", "anna", std::vector<std::string>{"bert"});
    carts.try_emplace("bert", "bert", std::vector<std::string>{"anna"});
    carts.at("anna").add("milk");
    carts.at("bert").add("eggs");

    auto now = shared_cart::clock::now();
    const auto end = now + std::chrono::seconds(10); // it is not waited for: the time is told
    while (now < end && carts.at("anna").items().size() + carts.at("bert").items().size() < 4) {
        std::vector<std::pair<std::string, shared_cart::datagram>> wire;
        const auto take = [&](const std::string& from, std::vector<shared_cart::datagram> sent) {
            for (auto& each : sent) wire.emplace_back(from, std::move(each));
        };
        for (auto& [name, cart] : carts) take(name, cart.turn(now));
        for (std::size_t each = 0; each < wire.size(); ++each) {
            const auto [from, datagram] = std::move(wire[each]);
            take(datagram.to, carts.at(datagram.to).turn(now, from, datagram.bytes));
        }
        now = std::max(now, std::min(carts.at("anna").next(), carts.at("bert").next()));
    }
    for (const auto& [name, cart] : carts) {
        std::cout << name << ':';
        for (const auto& item : cart.items()) std::cout << ' ' << item;
        std::cout << '\n';
    }
    return carts.at("anna").items() == carts.at("bert").items() ? 0 : 1;
}
