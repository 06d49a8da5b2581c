// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../gossip/detail/shared/dissector.hpp"
#include "../../../gossip/detail/shared/stored_replica.hpp"
#include "../../../wire/detail/shared/schema_hash.hpp"
#include "../../any_cipher.hpp"
#include "../runtime/host/datagram_seal.hpp"
#include "capture_file.hpp"
#include "facts.hpp"
#include "type_names.hpp"

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <ostream>
#include <string>
#include <vector>

namespace joinery::extras::detail {

/// Prints captured datagrams: a line for each, and its deltas below it.
template <class State>
struct datagram_printer {
    using bytes_view = std::span<const std::byte>;

    std::ostream& out;
    writer_names names = {};
    std::vector<std::byte> secret = {}; ///< empty: none was given
    std::string cluster = "joinery";
    cipher_factory cipher = {};
    std::map<std::uint32_t, std::string> senders = {};
    std::map<std::uint64_t, std::string> hashed_names = {};

    /// Returns whether any datagram could be read.
    bool print(const capture_file& capture) {
        bool is_read = false;
        std::vector<capture_file::datagram> all;
        for (const auto& [ms, route, packet] : capture.datagrams)
            for (const bytes_view each :
                 gossip::detail::segments_of(packet, datagram_seal::looks_sealed(packet)))
                all.push_back({ms, route, each});
        for (const auto& each : names.known) hashed_names[hash_of(each.second)] = each.second;
        std::vector<std::byte> room;
        // A member may give its name only after its first datagrams.
        for (const auto& each : all)
            if (bytes_view bytes = each.bytes; unseal(bytes, room).empty())
                learn(dissection(bytes));
        for (const auto& each : all) {
            if (!date_of(each.ms).empty()) out << date_of(each.ms).substr(11, 12) << ' ';
            if (!each.route.empty()) out << each.route << ' ';
            const std::string sealer = sealer_of(each.bytes);
            if (datagram_seal::looks_sealed(each.bytes)) out << "sealed ";
            bytes_view bytes = each.bytes;
            if (const std::string obstacle = unseal(bytes, room); obstacle.empty())
                is_read |= print_plain(bytes, sealer);
            else
                out << (sealer.empty() ? "datagram" : safe_line(sealer)) << ": " << obstacle
                    << '\n';
        }
        for (const auto& [reason, count] : capture.left_out)
            out << "# left out " << count << " packets: " << reason << '\n';
        if (capture.datagrams.empty() && capture.left_out.empty())
            out << "# the capture has no packets\n";
        return is_read;
    }

private:
    using dissection = gossip::detail::dissection;
    using numbered = gossip::detail::numbered<State>;

    static std::uint64_t hash_of(std::string_view name) {
        return wire::content_hash64(std::as_bytes(std::span(name)));
    }
    /// The header of a sealed datagram has a hash of its sender's name.
    std::string sealer_of(bytes_view bytes) const {
        if (!datagram_seal::looks_sealed(bytes)) return {};
        const auto known = hashed_names.find(gossip::detail::fixed_at<std::uint64_t>(&bytes[7]));
        return known == hashed_names.end() ? "" : known->second;
    }

    /// Replaces a sealed datagram by its content, or returns why it cannot.
    std::string unseal(bytes_view& bytes, std::vector<std::byte>& room) const {
        if (!datagram_seal::looks_sealed(bytes)) return {};
        if (!cipher) return "this tool has no cipher; build it as joinery::tool<State, Cipher>";
        if (secret.empty()) return "needs --secret";
        gossip::identity who;
        who.secret = secret;
        // A new seal, at the sender's time: a capture is old, and may have a datagram twice.
        const std::uint64_t second = gossip::detail::fixed_at<std::uint32_t>(&bytes[27]);
        if (datagram_seal(who, cipher).open(bytes, room, second * 1000) != gossip::seal_status::ok)
            return "under another secret or cipher, or damaged";
        bytes = room;
        return {};
    }

    void learn(const dissection& said) {
        if (!said.sender) return;
        if (said.words) {
            const std::string name(said.words->name);
            senders[*said.sender] = hashed_names[hash_of(name)] = name;
            names.known.emplace(crdt::replica_id::of(name, said.words->incarnation), name);
        }
        if (!said.writer) return;
        if (names.known.contains(*said.writer))
            senders.emplace(*said.sender, names.known.at(*said.writer));
        else if (senders.contains(*said.sender))
            names.known.emplace(*said.writer, senders.at(*said.sender));
    }

    bool print_plain(bytes_view bytes, const std::string& sealer) {
        const dissection said(bytes);
        learn(said);
        std::string line;
        if (!sealer.empty()) {
            line = sealer + ": ";
        } else if (said.sender) {
            const auto known = senders.find(*said.sender);
            line += known != senders.end() ? known->second
                                           : "run " + containers::to_hex(*said.sender, 8);
            line += ": ";
        }
        line += said.text;
        if (said.greets) line += verdict_on(*said.greets, said.greeting_bytes);
        if (said.words && !has_same_fields(said.words->schema))
            line += ", its state has other fields than " + type_with_fields<State>();
        for (const auto& each : said.ranges)
            line += ", items " + std::to_string(each.lo) + " to " + std::to_string(each.hi) +
                    " of " + names.of(each.origin);
        out << safe_line(line) << '\n';
        for (const auto& each : said.deltas) {
            const auto& [origin, sequence] = each.key;
            print_delta(sequence == 0 ? "  "
                                      : "  item " + std::to_string(sequence) + " of " +
                                            names.of(origin) + ": ",
                        each.bytes);
        }
        return said.is_read;
    }

    /// The upper half of what a member announces names its secret.
    static bool has_same_fields(std::uint64_t schema) {
        const auto fields = static_cast<std::uint32_t>(schema);
        return fields == static_cast<std::uint32_t>(wire::schema_hash<State>) ||
               fields == static_cast<std::uint32_t>(wire::schema_hash<numbered>);
    }

    std::string verdict_on(const gossip::detail::greeting& said, bytes_view bytes) const {
        std::string verdict;
        gossip::detail::affiliation own;
        if constexpr (wire::named_schema<State>) own.state = own.hash_of_state(State::schema_name);
        if (!own.shares_state_with(said.of))
            verdict = ", its state's name has the hash " + containers::to_hex(said.of.state, 8) +
                      " and is not " + type_name<State>();
        if (secret.empty()) return verdict;
        const bool fits = gossip::detail::keyring(cluster, secret, {}, {}).of(bytes).has_value();
        return verdict + (fits ? ", secret and label match" : ", under another secret or label");
    }

    void print_delta(const std::string& prefix, bytes_view bytes) {
        if (bytes.empty()) {
            out << prefix << "the sender does not hold it\n";
            return;
        }
        // A replica's delta has one more field than an engine's, and is a struct in any case.
        numbered delta{};
        const auto decodes = [&](wire::unknown_fields unknown) {
            return wire::decode_nested(bytes, delta.state, {}, unknown) ||
                   wire::decode_nested(bytes, delta, {}, unknown);
        };
        if (!decodes(wire::unknown_fields::refuse)) {
            decodes(wire::unknown_fields::skip);
            out << prefix << "has data that is not of " << type_with_fields<State>() << '\n';
        } else if (crdt::is_bottom(delta.state)) {
            out << prefix << "no change of the state\n";
        }
        for (const fact& each : facts_of(delta.state, names))
            out << prefix << names.line(each) << '\n';
    }
};

} // namespace joinery::extras::detail
