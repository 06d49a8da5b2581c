// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "data.hpp"
#include "meters.hpp"
#include "scene.hpp"
#include "types.hpp"
#include "workload.hpp"

#include <wire/codec.hpp>

#include <array>
#include <cstddef>
#include <cstdint>
#include <map>
#include <string>
#include <type_traits>
#include <vector>

namespace joinery::bench::driver {

/// The life of a set or a map of types.hpp, step by step.
template <class Type>
class collection_run {
public:
    static void repeat(const arguments& given, figures& measured) {
        const scene<key> plan(given);
        for (std::uint64_t i = 0; i < plan.repeats; ++i) {
            collection_run run(plan, measured);
            run.fill_and_join();
            run.save_and_load();
            run.update_and_apply();
            run.read_and_scan();
            run.diverge_and_merge();
        }
    }

private:
    using key = typename Type::key;
    using state = typename Type::state;

    collection_run(const scene<key>& plan, figures& measured) : scene_(plan), figures_(measured) {}

    bytes update(const operation<key>& what) {
        return wire::encode_nested(Type::change(sender_, writer_id(0), what));
    }

    void apply(const bytes& encoded) {
        state delta;
        require(wire::decode_nested(encoded, delta), "a delta was refused");
        Type::merge(receiver_, delta);
    }

    /// Returns the number of entries.
    std::uint64_t fill(state& into, std::uint64_t writer) const {
        const std::uint64_t per_key = scene_.values_per_key;
        std::uint64_t written = 0;
        for (std::uint64_t number = writer; number < scene_.keys(); number += scene_.writers) {
            for (std::uint64_t nth = 0; nth < per_key; ++nth)
                Type::change(into, writer_id(writer), scene_.write(number, number * per_key + nth));
            written += per_key;
        }
        return written;
    }

    /// Each writer fills its own keys. Even and odd writers are joined, and then both halves.
    void fill_and_join() {
        state odd;
        std::array<std::uint64_t, 2> sizes{};
        for (std::uint64_t writer = 0; writer < scene_.writers; ++writer) {
            state& half = writer % 2 == 0 ? sender_ : odd;
            state own;
            sizes[writer % 2] += fill(writer < 2 ? half : own, writer);
            Type::merge(half, own);
        }
        const key probe = scene_.key(0);
        const double ns = timed([&] {
            Type::merge(sender_, odd);
            require(Type::contains(sender_, probe), "a merge has lost a key");
        });
        figures_.add_mean("disjoint", ns, sizes[1]);
    }

    /// A load includes one lookup and one delta, because some peers put off work until then.
    void save_and_load() {
        bytes saved;
        figures_.add_mean("save", timed([&] { saved = wire::encode(sender_); }), scene_.entries);
        figures_.add_mean("saved", static_cast<double>(saved.size()), scene_.entries);
        figures_.add_digest("digest-saved", digest_of_bytes(saved));

        const wire::limits large{std::size_t{1} << 32U, std::size_t{1} << 28U,
                                 std::size_t{1} << 36U};
        const key probe = scene_.key(0);
        const bytes first_delta = update(scene_.change(0));
        const double heap_before = heap_bytes();
        const double ns = timed([&] {
            receiver_ = wire::decode<state>(saved, large);
            require(Type::contains(receiver_, probe), "a load has lost a key");
            apply(first_delta);
        });
        const double memory = heap_bytes() - heap_before;
        figures_.add_mean("load", ns, scene_.entries);
        figures_.add_mean("memory", memory, scene_.entries);
    }

    void update_and_apply() {
        const std::uint64_t count = scene_.updates();
        std::vector<operation<key>> operations;
        for (std::uint64_t number = 1; number <= count; ++number)
            operations.push_back(scene_.change(number));
        std::vector<bytes> deltas;
        deltas.reserve(operations.size());
        const double update_ns = counted([&] {
            for (const auto& each : operations) deltas.push_back(update(each));
        });
        const double apply_ns = counted([&] {
            for (const bytes& each : deltas) apply(each);
        });
        figures_.add_mean("update", update_ns, count);
        figures_.add_mean("apply", apply_ns, count);
        figures_.add_mean("delta", total_size(deltas), count);
        figures_.add_digest("digest-deltas", digest_of_bytes(deltas));
    }

    void read_and_scan() {
        std::vector<key> keys;
        for (std::uint64_t nth = 0; nth < scene_.updates(); ++nth)
            keys.push_back(scene_.key(mix(nth) % scene_.keys()));
        std::uint64_t found = 0;
        const double read_ns = timed([&] {
            for (const key& each : keys) found += Type::contains(receiver_, each) ? 1U : 0U;
        });
        figures_.add_mean("read", read_ns, keys.size());
        figures_.add("check-found", static_cast<double>(found));

        std::uint64_t value = 0;
        const double scan_ns = timed([&] { value = Type::digest_of(receiver_); });
        figures_.add_mean("scan", scan_ns, scene_.entries);
        figures_.add_digest("check-applied", value);
    }

    /// Each side changes 0.5 % that the other does not hear of.
    void diverge_and_merge() {
        const std::uint64_t first = scene_.updates() + 1;
        const std::uint64_t count = scene_.entries / 200;
        for (std::uint64_t number = first; number < first + count; ++number) {
            Type::change(sender_, writer_id(0), scene_.change(number));
            Type::change(receiver_, writer_id(1), scene_.change(number + count));
        }
        figures_.add_mean("near", timed([&] { Type::merge(sender_, receiver_); }), scene_.entries);
        figures_.add_digest("check-merged", Type::digest_of(sender_));
    }

    const scene<key>& scene_;
    figures& figures_;
    state sender_;
    state receiver_;
};

/// Runs the type that the arguments name, inside a Holder if there is one.
template <class Key, template <class> class Holder = std::type_identity_t>
void run_collection(const arguments& given, figures& measured) {
    const std::map<std::string, workload> by_name{
        {"or_set", collection_run<Holder<types::set<Key>>>::repeat},
        {"lww_map", collection_run<Holder<types::lww_map<Key>>>::repeat},
        {"counters", collection_run<Holder<types::counters<Key>>>::repeat},
        {"sets", collection_run<Holder<types::sets<Key>>>::repeat},
        {"registers", collection_run<Holder<types::registers<Key>>>::repeat}};
    require(by_name.contains(given.at(1)), "there is no such type");
    by_name.at(given[1])(given, measured);
}

} // namespace joinery::bench::driver
