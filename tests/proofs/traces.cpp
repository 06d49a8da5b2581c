// SPDX-License-Identifier: Apache-2.0
// Usage: traces FIRST_SEED COUNT
// Runs random traces on the five proven types. Prints each step as `command = result`, for
// replay.ml to repeat on the proven definitions.
#include <joinery/crdt/g_counter.hpp>
#include <joinery/crdt/lww_register.hpp>
#include <joinery/crdt/or_set.hpp>
#include <joinery/crdt/pn_counter.hpp>
#include <joinery/crdt/version_vector.hpp>
#include <joinery/gossip/random.hpp>

#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdint>
#include <iostream>
#include <string>
#include <vector>

namespace proof_traces {

namespace crdt = joinery::crdt;
using joinery::gossip::random;
using lww_register = crdt::lww_register<std::uint64_t>;
using or_set = crdt::or_set<std::uint64_t>;

struct shape {
    std::size_t steps;
    std::uint64_t ids_per_replica;
    std::uint64_t values; // at most 128: up to there, encodings are ordered as the numbers are
};
constexpr shape short_trace{60, 1, 4};
constexpr shape long_trace{600, 8, 128};
constexpr std::size_t replica_count = 3;
constexpr std::uint64_t id_count = replica_count * long_trace.ids_per_replica;

void print(const auto&... words) { ((std::cout << words << ' '), ...); }

// The whole state, then its value.

void show(const crdt::g_counter& counter) {
    for (std::uint64_t id = 0; id < id_count; ++id)
        if (counter.slot({id}) != 0) print("slot", id, counter.slot({id}));
    print("value", crdt::to_string(counter.value()));
}

void show(const crdt::pn_counter& counter) {
    for (std::uint64_t id = 0; id < id_count; ++id)
        if (counter.added({id}) != 0 || counter.taken({id}) != 0)
            print("slot", id, counter.added({id}), counter.taken({id}));
    print("value", crdt::to_string(counter.value()));
}

void show(const crdt::version_vector& vector) {
    vector.for_each([](crdt::replica_id id, std::uint64_t n) { print("slot", id.value, n); });
}

void show(const lww_register& cell) {
    if (const auto* value = cell.value())
        print("stamp", cell.stamp(), "writer", cell.writer().value, "value", *value);
}

void show(const or_set& set) {
    for (const auto& seen : set.context().intervals())
        for (auto n = seen.first; n <= seen.last; ++n) print("seen", seen.replica.value, n);
    set.for_each_dot([](const crdt::dot& dot, std::uint64_t element) {
        print("live", dot.replica.value, dot.counter, element);
    });
    print("value");
    for (const auto element : set) print(element);
}

// Calls a random mutator, prints its name and arguments, and returns the delta.

auto mutate(crdt::g_counter& counter, crdt::replica_id self, random& rng, const shape&) {
    const auto amount = rng.below(4);
    print("increment", self.value, amount);
    return counter.increment(self, amount);
}

auto mutate(crdt::pn_counter& counter, crdt::replica_id self, random& rng, const shape&) {
    const auto amount = rng.below(4);
    const bool up = rng.below(2) == 0;
    print(up ? "increment" : "decrement", self.value, amount);
    return up ? counter.increment(self, amount) : counter.decrement(self, amount);
}

auto mutate(crdt::version_vector& vector, crdt::replica_id self, random&, const shape&) {
    print("increment", self.value);
    return vector.increment(self);
}

auto mutate(lww_register& cell, crdt::replica_id self, random& rng, const shape& size) {
    const auto stamp = rng.below(cell.stamp() + 3); // older, equal or newer
    const auto value = rng.below(size.values);
    print("assign", self.value, stamp, value);
    return cell.assign(self, stamp, value);
}

auto mutate(or_set& set, crdt::replica_id self, random& rng, const shape& size) {
    if (rng.below(4 * size.values) == 0) {
        print("clear", self.value);
        return set.clear(self);
    }
    const auto element = rng.below(size.values);
    const bool adds = rng.below(3) != 0;
    print(adds ? "add" : "remove", self.value, element);
    return adds ? set.add(self, element) : set.remove(self, element);
}

/// Replicas, and numbered messages that can be received in any order and any number of times.
template <class T>
class trace {
public:
    explicit trace(std::uint64_t seed) : seed_(seed) {}

    void run() {
        std::cout << "trace " << T::schema_name << ' ' << seed_ << '\n';
        for (std::size_t i = 0; i < size_.steps; ++i) {
            step(below(replica_count));
            std::cout << '\n';
        }
    }

private:
    void step(std::size_t replica) {
        const auto percent = below(100);
        if (percent < 40) return update(replica);
        if (percent < 50) return send_state(replica);
        if (percent < 55) return batch();
        if (percent < 57) return roll_back(replica);
        receive(replica);
    }

    void update(std::size_t replica) {
        print("update", replica);
        const crdt::replica_id self{replica + replica_count * rng_.below(size_.ids_per_replica)};
        messages_.push_back(mutate(states_[replica], self, rng_, size_));
        print("= delta");
        show(messages_.back());
        print("state");
        show(states_[replica]);
    }

    void send_state(std::size_t replica) {
        print("send_state", replica, "=");
        show(messages_.emplace_back(states_[replica]));
    }

    void batch() {
        const auto first = pick_message();
        const auto second = pick_message();
        print("batch", first, second, "=");
        show(messages_.emplace_back(crdt::join(messages_[first], messages_[second])));
    }

    /// The replica keeps its ids, so it goes on to use dots a second time.
    void roll_back(std::size_t replica) {
        const auto message = pick_message();
        print("roll_back", replica, message, "=");
        states_[replica] = messages_[message];
        show(states_[replica]);
    }

    void receive(std::size_t replica) {
        const auto message = pick_message();
        T& state = states_[replica];
        print("receive", replica, message, "= leq", state.leq(messages_[message]));
        print("grew", state.merge(messages_[message]));
        show(state);
    }

    /// Prefers recent messages, which are more often news.
    std::size_t pick_message() {
        const auto count = messages_.size();
        return count - 1 - below(below(2) == 0 ? count : std::min<std::size_t>(count, 5));
    }

    std::size_t below(std::size_t n) { return static_cast<std::uint32_t>(rng_.below(n)); }

    std::uint64_t seed_;
    random rng_{seed_};
    shape size_ = seed_ % 100 == 99 ? long_trace : short_trace;
    std::array<T, replica_count> states_{};
    std::vector<T> messages_{T{}};
};

void run_all(std::uint64_t seed) {
    trace<crdt::g_counter>(seed).run();
    trace<crdt::pn_counter>(seed).run();
    trace<crdt::version_vector>(seed).run();
    trace<lww_register>(seed).run();
    trace<or_set>(seed).run();
}

} // namespace proof_traces

int main(int argc, char** argv) {
    if (argc != 3) {
        std::cerr << "Usage: traces FIRST_SEED COUNT\n";
        return 2;
    }
    std::ios::sync_with_stdio(false);
    std::cout << std::boolalpha;
    const auto first = std::stoull(argv[1]);
    const auto count = std::stoull(argv[2]);
    for (std::uint64_t i = 0; i < count; ++i) proof_traces::run_all(first + i);
}
