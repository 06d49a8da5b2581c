// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../crdt/replica_id.hpp"

#include <optional>
#include <utility>

namespace joinery::gossip::detail {

/// The replica id of a document, which is drawn when it is first needed.
///
/// Invariant  only one object has the id: a copy draws another, and a move takes it along.
class drawn_id {
public:
    drawn_id() = default;
    drawn_id(const drawn_id&) {}
    drawn_id(drawn_id&& other) noexcept : id_(std::exchange(other.id_, std::nullopt)) {}
    drawn_id& operator=(drawn_id other) noexcept {
        id_ = other.id_;
        return *this;
    }
    ~drawn_id() = default;

    crdt::replica_id& get() {
        if (!id_) id_ = crdt::replica_id::fresh();
        return *id_;
    }

private:
    std::optional<crdt::replica_id> id_;
};

} // namespace joinery::gossip::detail
