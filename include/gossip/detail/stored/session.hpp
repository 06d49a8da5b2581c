// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../sync/typed_port.hpp"
#include "stored_client.hpp"

#include <concepts>
#include <cstddef>
#include <memory>
#include <optional>
#include <span>
#include <string_view>
#include <vector>

namespace joinery::gossip::detail {

/// The sync of a stored_document, with the calls of a sync_session.
template <class State>
class stored_session {
public:
    explicit stored_session(const std::shared_ptr<store_core>& store) : client_(store) {}

    std::optional<std::vector<std::byte>> request() { return client_.request(); }
    template <std::predicate<const State&> Accept = accept_all>
    bool receive(std::span<const std::byte> reply, Accept&& accept = {}) {
        return client_.receive(reply, untyped<State>(accept));
    }
    sync_status status() const { return client_.status(); }
    std::string_view reason() const { return client_.reason(); }

private:
    stored_client client_;
};

} // namespace joinery::gossip::detail
