// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../containers/column.hpp"
#include "../../../merkle/index.hpp"
#include "../transfer/transfer_message.hpp"

#include <cstddef>
#include <cstdint>
#include <vector>

// A sweep is a dialogue of records between a client, which may lack something, and a server. The
// records of each direction travel as those of a state transfer do, and are read in order.

namespace joinery::gossip::detail {

struct sweep_chunk : state_chunk {
    static constexpr kind of = kind::sweep_chunk;
};
struct sweep_ack : state_request {
    static constexpr kind of = kind::sweep_ack;
};
struct sweep_skip {
    static constexpr kind of = kind::sweep_skip;
    static void layout(auto& /*message*/, auto /*io*/) {}
};

/// The client counts its sweeps in even nonces, and the server's messages carry the next one.
constexpr std::uint32_t server_nonce(std::uint32_t nonce) { return nonce | 1U; }
constexpr bool is_from_server(std::uint32_t nonce) { return nonce == server_nonce(nonce); }

/// The first byte of a record.
enum class sweep_record : std::uint8_t {
    // From the client
    context = 1,
    open = 2,
    describe = 3,
    fetch = 4,
    done = 5,
    // From the server
    cancelled = 6,
    cut = 7,
    description = 8,
    entries = 9,
    fetched = 10
};

struct sweep_limits {
    static constexpr std::size_t part_bytes = std::size_t{32} << 10U;    ///< of a delta, to aim at
    static constexpr std::size_t record_bytes = std::size_t{256} << 10U; ///< beyond max_blob
    static constexpr std::size_t context_bytes = std::size_t{4} << 20U;
    static constexpr std::size_t least_part_cost = 4096; ///< toward context_bytes
    static constexpr std::size_t ranges = 32;            ///< of one request
    static constexpr std::size_t entries = 2048;         ///< of one request
    static constexpr std::size_t marks = 4096;
    static constexpr unsigned fanout = 16; ///< children of a range, and entries of a listed one
    static constexpr int silence = 25;     ///< intervals
};

template <sweep_record Of>
struct delta_record {
    static constexpr sweep_record of = Of;
    bytes_view delta;

    static void layout(auto& m, auto io) { io.bytes(m.delta); }
};
/// A part of the client's causal context. The server leaves these dots out of the cut.
using context_record = delta_record<sweep_record::context>;
/// A part of the cancellations of the cut.
using cancelled_record = delta_record<sweep_record::cancelled>;

/// Asks for the cut.
struct open_record {
    static constexpr sweep_record of = sweep_record::open;
    std::uint64_t max_blob = 0;

    static void layout(auto& m, auto io) { io.varint(m.max_blob); }
};

/// Follows the cancellations, and says what else the server had at the same moment.
struct cut_record {
    static constexpr sweep_record of = sweep_record::cut;
    struct field_root {
        std::uint32_t id = 0;
        std::uint64_t root = 0;

        static void layout(auto& m, auto io) { io.fixed(m.id, m.root); }
    };

    std::uint8_t flags = 0;        ///< of its standing
    std::vector<item_range> marks; ///< items whose whole effect is in its state
    containers::column<field_root> fields;

    static void layout(auto& m, auto io) { io.fixed(m.flags).list(m.marks, 10).list(m.fields, 12); }
};

struct field_range {
    std::uint32_t field = 0;
    std::uint8_t depth = 0;
    std::uint64_t prefix = 0;

    merkle::keyed_index::range range() const { return {prefix, depth}; }
    static void layout(auto& m, auto io) { io.fixed(m.field, m.depth, m.prefix); }
};

struct describe_record {
    static constexpr sweep_record of = sweep_record::describe;
    containers::column<field_range> ranges;

    static void layout(auto& m, auto io) { io.list(m.ranges, 13); }
};

/// Has a summary for each range of a describe_record.
struct description_record {
    static constexpr sweep_record of = sweep_record::description;
    struct entry {
        crdt::entry_id id = 0;
        std::uint64_t version = 0;

        static void layout(auto& m, auto io) { io.fixed(m.id, m.version); }
    };
    struct summary {
        std::vector<std::uint64_t> sums;   ///< of its children; none if the range is listed
        containers::column<entry> entries; ///< all of a listed range

        static void layout(auto& m, auto io) { io.list(m.sums, 8).list(m.entries, 16); }
    };

    containers::column<summary> summaries;

    static void layout(auto& m, auto io) { io.list(m.summaries, 2); }
};

/// Is answered by any number of entries_records, and then a fetched_record.
struct fetch_record {
    static constexpr sweep_record of = sweep_record::fetch;
    struct entry {
        crdt::entry_id id = 0;
        std::uint64_t version = 0; ///< the client's, or 0; an equal entry is not sent
        bytes_view held;           ///< the client's dots, or no bytes

        static void layout(auto& m, auto io) { io.fixed(m.id).varint(m.version).bytes(m.held); }
    };

    std::uint32_t field = 0;
    containers::column<entry> entries;

    static void layout(auto& m, auto io) { io.fixed(m.field).list(m.entries, 10); }
};

struct entries_record : answer_message {
    static constexpr sweep_record of = sweep_record::entries;
};

template <sweep_record Of>
struct verdict_record {
    static constexpr sweep_record of = Of;
    std::uint8_t is_complete = 0;

    static void layout(auto& m, auto io) { io.fixed(m.is_complete); }
};
/// It is complete unless an entry was too large to be sent.
using fetched_record = verdict_record<sweep_record::fetched>;
/// It is complete if the client has all that the server had at the cut, and is not leaving.
using done_record = verdict_record<sweep_record::done>;

} // namespace joinery::gossip::detail
