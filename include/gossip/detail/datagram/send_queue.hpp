// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../containers/ring.hpp"
#include "../../../containers/search_tree.hpp"
#include "../../../wire/hash.hpp"
#include "../../event.hpp"
#include "../../peer.hpp"
#include "../../statistics.hpp"
#include "member.hpp"
#include "message.hpp"

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace joinery::gossip::detail {

/// The control messages that wait to be sent. They become datagrams when they leave, so that a
/// message that is dropped uses up no count. Payload waits in a payload_queue.
///
/// Cost       O(1) a message.
class send_queue {
public:
    struct entry {
        member_id to = nobody;        ///< nobody: a whole datagram for the address
        std::string address;          ///< of that
        std::vector<std::byte> bytes; ///< of a message
        bool bears = false;           ///< to bear what others than membership want to say
    };

    explicit send_queue(std::size_t max_size) : max_size_(max_size) {}

    std::size_t size() const { return waiting_.size(); }
    /// Messages that did not fit into the queue.
    std::uint64_t dropped() const { return dropped_; }

    /// Adds a message that `write(writer&)` writes.
    template <class Write>
    void add(member_id to, bool bears, Write&& write) {
        if (!has_room()) return;
        entry& last = waiting_.next();
        last.to = to;
        last.bears = bears;
        rewrite(last.bytes, write);
        waiting_.push();
    }
    /// Adds a whole datagram for an address.
    void add(std::string_view address, std::vector<std::byte> datagram) {
        if (!has_room()) return;
        entry& last = waiting_.next();
        last.to = nobody;
        last.address = address;
        last.bytes = std::move(datagram);
        waiting_.push();
    }
    /// Removes the oldest; null if there is none. Valid until the next call.
    entry* take() {
        if (waiting_.empty()) return nullptr;
        waiting_.pop(leaving_);
        return &leaving_;
    }

private:
    bool has_room() {
        if (size() < max_size_) return true;
        ++dropped_;
        return false;
    }

    containers::ring<entry> waiting_;
    entry leaving_;
    std::size_t max_size_;
    std::uint64_t dropped_ = 0;
};

} // namespace joinery::gossip::detail
