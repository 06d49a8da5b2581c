// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../containers/function_ref.hpp"
#include "../../../crdt/detail/shared/delta_effects.hpp"
#include "../../../merkle/index.hpp"
#include "../../sync_options.hpp"
#include "messages.hpp"
#include "section_port.hpp"
#include "server_ids.hpp"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <span>
#include <utility>
#include <vector>

namespace joinery::gossip::detail {

using id_span = std::span<const crdt::entry_id>;

/// A value of the document's type: a delta, or only dots. It lets the protocol be no template.
class sync_part {
public:
    using pointer = std::unique_ptr<sync_part>;
    struct entry {
        crdt::entry_id id;
        std::uint32_t field;
        std::size_t key_bytes; ///< of all keys that lead to it
        std::size_t nesting;   ///< the deepest in any text or list so far
    };

    virtual ~sync_part() = default;

    virtual bool is_bottom() const = 0;
    virtual bool may_have_dots() const = 0;
    virtual bool may_have_keyed_dots() const = 0;
    virtual bool removes() const = 0;
    virtual std::size_t bytes() const = 0;
    virtual sync_blob encode() const = 0;
    virtual void merge(const sync_part& other) = 0;
    /// As crdt::difference, context, fragment, held and split.
    virtual pointer without(const sync_part& known) const = 0;
    virtual pointer dots() const = 0;
    virtual pointer entries(id_span ids) const = 0;
    virtual pointer held(id_span ids) const = 0;
    virtual void split(std::size_t room, containers::function_ref<void(pointer)> f) const = 0;
    virtual void for_each_entry(containers::function_ref<void(const entry&)> f) const = 0;
    /// See crdt/detail/shared/delta_effects.hpp.
    virtual crdt::detail::tree_edits tree_edits() const = 0;
    virtual std::vector<crdt::entry_id> overwritable_ids() const = 0;
    virtual std::vector<crdt::entry_id> tombstone_ids() const = 0;
    virtual std::size_t nesting() const = 0;

    std::vector<crdt::entry_id> ids() const {
        std::vector<crdt::entry_id> all;
        for_each_entry([&](const entry& each) { all.push_back(each.id); });
        return all;
    }
    bool is_within(const sync_part& other) const { return without(other)->is_bottom(); }
};

using sync_accept = containers::function_ref<bool(const sync_part& news)>;

/// What client and server ask of their document.
class sync_port {
public:
    using part = sync_part::pointer;
    struct decoded {
        part value;           ///< without what this program does not know
        sync_outcome outcome; ///< ok, unknown_fields, unknown_values, entry_too_large or malformed
    };

    virtual ~sync_port() = default;

    virtual const sync_options& options() const = 0;
    virtual sync_identity identity() const = 0;
    virtual const server_ids& servers() const = 0;
    virtual wire::digest fingerprint() const = 0;
    virtual const std::vector<std::uint32_t>& fields() const = 0;
    /// Null for an unknown field.
    virtual const merkle::keyed_index* index(std::uint32_t field) const = 0;

    virtual void for_each_section(containers::function_ref<void(const section_port&)> f) const = 0;

    virtual bool has_trees() const = 0;
    /// Counts the merges that have changed the state.
    virtual std::uint64_t merges() const = 0;
    /// Another document with the same options, whose state is `value`.
    virtual std::unique_ptr<sync_port> port_of(part value) const = 0;

    virtual part bottom() const = 0;
    virtual part context() const = 0;
    virtual part context_of(std::uint32_t field) const = 0;
    /// Adds the entries that it has looked at to `steps`: some types have to visit all of theirs.
    virtual part entries(id_span ids, std::size_t& steps) const = 0;
    virtual part held(id_span ids) const = 0;
    virtual part cancelled_among(const sync_part& dots) const = 0;
    /// Whether the delta has an entry under each id, and the document has just that one there.
    virtual bool has_just(const sync_part& delta, id_span ids) const = 0;
    /// The entries that a merge of the delta would change. An id can come more than once.
    virtual std::vector<crdt::entry_id> changed_by(const sync_part& delta) const = 0;
    virtual part news_in(const sync_part& delta) const = 0;
    /// The same in place.
    virtual void keep_news(sync_part& delta) const = 0;
    /// Whether a merge would change each entry of the delta into just what the delta has of it, or
    /// into one that is known to have at most `small_entry` bytes; and the delta keeps to
    /// max_nesting. If so, the delta keeps a forecast of that merge. Quadratic in its entries.
    virtual bool keeps_entries_small(sync_part& delta, std::size_t small_entry) const = 0;
    virtual void merge(part delta) = 0;

    /// Whether the document has an entry with that id.
    bool holds(const sync_part::entry& entry) const {
        return index(entry.field)->find(entry.id).has_value();
    }
    /// The entries under the ids, whatever the work.
    part fragment(id_span ids) const {
        std::size_t steps = 0;
        return ids.empty() ? bottom() : entries(ids, steps);
    }
    sync_sizes sizes() const {
        return sync_sizes{}.common_with({options().max_message, options().max_entry});
    }
    bool uses_server_ids() const { return options().hash_key.empty(); }
    /// Those of a session's request.
    std::uint64_t capabilities() const {
        if (!uses_server_ids()) return 0;
        return sync_capability::server_id | server_ids::tag_of(servers().adopted);
    }
    sync_request new_request(sync_step step) const {
        sync_request request;
        request.capabilities = capabilities();
        request.identity = identity();
        request.sizes = sizes();
        request.step = step;
        return request;
    }
    /// A message has one budget of memory for its entries, and one for its dots. A blob gets the
    /// share of that budget that it has of `total_bytes`.
    decoded try_decode(const sync_blob& blob, std::size_t total_bytes) const {
        if (blob.empty()) return {bottom(), sync_outcome::ok};
        wire::limits limits = options().limits;
        limits.max_memory = message_memory() / total_bytes * blob.size();
        return read(blob.bytes, limits);
    }
    /// The same, but refuses what is malformed or too large.
    decoded decode(const sync_blob& blob, std::size_t total_bytes) const {
        decoded result = try_decode(blob, total_bytes);
        if (result.outcome > sync_outcome::unknown_values) throw sync_refusal{result.outcome};
        return result;
    }
    /// Whether a peer with the same limits has the memory to decode these entries.
    bool fits_in_memory(const sync_blob& entries) const {
        return try_decode(entries, entries.size()).outcome != sync_outcome::entry_too_large;
    }

private:
    std::size_t message_memory() const {
        const sync_options defaults;
        const std::size_t raised =
            wire::as_size((std::max)(sizes().max_message / defaults.max_message,
                                     sizes().max_entry / defaults.max_entry));
        const std::size_t factor = std::max<std::size_t>(raised, 1);
        return (std::min)(options().limits.max_memory, SIZE_MAX / factor) * factor;
    }

    virtual decoded read(bytes_view bytes, const wire::limits& limits) const = 0;
};

} // namespace joinery::gossip::detail
