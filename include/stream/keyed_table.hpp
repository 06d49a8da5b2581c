// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "detail/keyed/open_table.hpp"

#include <boost/hana/define_struct.hpp>

#include <cstdint>
#include <optional>
#include <utility>

namespace joinery::stream {

/// A table of a keyed_state: for each key group a map. It is a handle, which may be copied and must
/// not outlive the state. Calls throw as keyed_state describes.
///
/// A key is an integer, an enumeration, a std::string, a timestamp, or a pair or tuple of these,
/// and has up to 64 KiB. A value is anything that wire::encode takes, and has up to 256 MiB.
///
/// Cost       a key's first change in an epoch reads the local store. Each changed value is written
///            to the checkpoint whole, so keep a growing list in an ordered_table.
template <class Key, class Value, bool IsOrdered = false>
class keyed_table {
public:
    using key_view = detail::keyed::key_view<Key>;
    using layer = detail::keyed::open_table<Key, Value, IsOrdered>;

    explicit keyed_table(layer& entries) : layer_(&entries) {}

    bool contains(std::uint32_t group, key_view key) const {
        return layer_->contains(group, layer_->encode(key));
    }
    std::optional<Value> find(std::uint32_t group, key_view key) const {
        return layer_->find(group, layer_->encode(key));
    }
    /// The key's value, or a new Value{}. It counts as changed. The reference holds until the key
    /// is erased, or the state is sealed or restored.
    Value& update(std::uint32_t group, key_view key) const {
        return layer_->open(group, layer_->encode(key)).first;
    }
    void put(std::uint32_t group, key_view key, Value value = {}) const {
        update(group, key) = std::move(value);
    }
    /// Returns whether the key was there.
    bool erase(std::uint32_t group, key_view key) const {
        return layer_->erase(group, layer_->encode(key));
    }

protected:
    template <class>
    friend struct detail::keyed::committed_reads;

    layer* layer_;
};

} // namespace joinery::stream
