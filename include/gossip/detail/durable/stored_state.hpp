// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../crdt/kept_fields.hpp"
#include "../../../wire/codec.hpp"
#include "numbered.hpp"
#include "replica_image.hpp"

#include <cstddef>
#include <optional>
#include <span>
#include <utility>

namespace joinery::gossip::detail {

/// What recovery asks of the state that it reads.
class stored_port {
public:
    /// Nothing if the bytes are damaged. Throws as replica_image::decoded.
    virtual std::optional<snapshot_head> merge_snapshot(std::span<const std::byte> bytes,
                                                        const wire::limits& allowed) = 0;
    virtual void merge_update(wire::reader& r) = 0;
    virtual bool is_blank() const = 0;

protected:
    stored_port() = default;
    stored_port(const stored_port&) = default;
    stored_port& operator=(const stored_port&) = default;
    virtual ~stored_port() = default;
};

/// The join of the snapshots and log entries that have been read.
template <class State>
class stored_state : public stored_port {
public:
    numbered<State> content{};
    crdt::kept_fields kept;

    std::optional<snapshot_head> merge_snapshot(std::span<const std::byte> bytes,
                                                const wire::limits& allowed) override {
        auto image = replica_image<State>::decoded(bytes, allowed);
        if (!image) return std::nullopt;
        if (crdt::is_bottom(content))
            content = std::move(image->content);
        else
            crdt::merge(content, image->content);
        kept.merge(image->kept);
        return std::move<snapshot_head&>(*image);
    }
    void merge_update(wire::reader& r) override {
        numbered<State> delta{};
        crdt::kept_fields beside;
        beside.read_state(r, delta);
        crdt::merge(content, delta);
        kept.merge(beside);
    }
    bool is_blank() const override { return crdt::is_bottom(content.state); }
};

} // namespace joinery::gossip::detail
