// SPDX-License-Identifier: Apache-2.0
#pragma once

// All that the parts of a node know of the program's types.

#include "../../containers/function_ref.hpp"
#include "../../crdt/lattice.hpp"
#include "format.hpp"

#include <chrono>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

namespace joinery::shards::detail {

struct interface_base {
    interface_base() = default;
    interface_base(const interface_base&) = delete;
    interface_base& operator=(const interface_base&) = delete;
    virtual ~interface_base() = default;
};

/// A state, or a delta of one.
struct value : interface_base {
    virtual void merge(const value& other) = 0;
    virtual void write(wire::writer& w) const = 0;
    virtual crdt::stamp_t max_stamp() const = 0;
};

/// Gets the name and the state of a space; null is a tombstone.
using space_visitor = containers::function_ref<void(std::string_view, const value*)>;

/// A query with its answer so far.
struct fold : interface_base {
    /// Throws what the query throws.
    virtual void add(std::string_view name, const value& space) = 0;
    virtual void write(wire::writer& w) const = 0;
};

/// What a command runs with.
struct command_frame {
    value& space;
    crdt::replica_id& id; ///< replaced by other_id() if the space has no numbers left for it
    containers::function_ref<crdt::replica_id()> other_id;
    containers::function_ref<std::optional<crdt::stamp_t>()> stamp; ///< none: the clock is wrong
    wire::writer& delta; ///< stays empty if nothing has changed
};
struct command_end {
    reason declined = reason::unknown_operation; ///< none: it has run
    bool had_no_effect = false;                  ///< one of its changes, at least
    crdt::stamp_t max_stamp = 0;
    std::optional<std::string> error = {};
    bool was_incomplete = false;   ///< a change did more than it returned
    crdt::stamp_t plain_stamp = 0; ///< a Unix time that has lost as a stamp
};

struct schema : interface_base {
    virtual std::unique_ptr<value> bottom() const = 0;
    /// Null, and why, unless the bytes are exactly one state that this program knows whole.
    virtual std::unique_ptr<value> decode(bytes_view bytes, const wire::limits& allowed,
                                          wire::error& why) const = 0;
    virtual command_end run(std::uint32_t code, bytes_view body, command_frame& frame) const = 0;
    /// Null if the query is unknown.
    virtual std::unique_ptr<fold> query(std::uint32_t code, bytes_view body) const = 0;
};

/// A call of this member, with its callback and its result so far.
struct call : interface_base {
    extended_request asks; ///< its name and body lie in `bytes`
    std::vector<std::byte> bytes;
    shard_id shard = 0;
    std::uint64_t space = 0; ///< the hash of its name
    std::chrono::nanoseconds patience{0};
    bool may_be_partial = false;
    bool is_repeatable = true;
    std::size_t weight = 1; ///< in open calls
    std::size_t legs = 0;

    coverage ending; ///< the lists are those of a scatter
    grade of_copy = grade::partial;
    token written;

    bool has_space() const { return asks.does != verb::fold && asks.does != verb::accept_loss; }
    bool writes() const { return asks.does >= verb::command; }
    /// Keeps a value or an answer. False if this program cannot decode it.
    virtual bool take(bytes_view body) = 0;
    virtual void complete() = 0;
};

/// The text of the exception that is being handled.
inline std::string current_error() {
    try {
        throw;
    } catch (const std::exception& thrown) {
        return std::string(std::string_view(thrown.what()).substr(0, 1024));
    } catch (...) {
        return "an exception that is no std::exception";
    }
}

} // namespace joinery::shards::detail
