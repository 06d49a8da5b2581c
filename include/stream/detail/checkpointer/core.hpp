// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../gossip/config.hpp"
#include "../../../gossip/event.hpp"
#include "../../../gossip/statistics.hpp"
#include "../../checkpoint_request.hpp"
#include "../../checkpointer_events.hpp"
#include "../../checkpointer_options.hpp"
#include "../../checkpointer_status.hpp"
#include "copy_source.hpp"

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

namespace joinery::stream::detail::checkpointing {

/// An encoded summary; empty for the least one.
using summary_bytes = std::vector<std::byte>;

/// What the core needs to know of the program's summary type.
struct summary_codec {
    /// Throws if a summary has another type, or a field that this program lacks.
    std::function<summary_bytes(std::span<const summary_bytes* const>)> merge;
    /// Whether a summary can be decoded if such fields are skipped.
    std::function<bool(const summary_bytes&)> is_readable;
    /// The number of fields, nested ones included. It grows when a program adds one.
    std::uint32_t fields = 0;
};

/// stream::checkpointer with its summaries as bytes.
class core {
public:
    template <class = void>
    static std::unique_ptr<core> make(gossip::config settings, std::uint64_t seed,
                                      checkpointer_options options, summary_codec codec);
    virtual ~core() = default;

    virtual std::optional<checkpoint_event<summary_bytes>> poll() = 0;
    virtual bool can_poll() const = 0;
    virtual void fetch(std::uint64_t generation, const std::vector<std::uint32_t>& groups) = 0;
    virtual std::optional<checkpoint_part> poll_part(std::uint64_t generation) = 0;
    virtual bool is_fetching(std::uint64_t generation) const = 0;
    virtual void confirm_restore(std::uint64_t generation) = 0;
    virtual bool submit(std::uint64_t generation, std::uint64_t epoch,
                        checkpoint_snapshot<summary_bytes> state) = 0;
    virtual void confirm_commit(std::uint64_t generation, std::uint64_t epoch) = 0;
    virtual void fail(std::uint64_t generation, std::string reason) = 0;
    virtual void request_epoch() = 0;
    virtual void add_input(std::string name, std::optional<std::uint32_t> group) = 0;
    virtual void forget_input(std::string name) = 0;
    virtual void stop() = 0;
    virtual copy_source* source_of_copies() = 0;

    virtual std::optional<stream::checkpoint_request> poll_request() = 0;
    virtual void answered(stream::checkpoint_request done) = 0;

    virtual gossip::receipt receive(std::string_view from, std::span<const std::byte> datagram,
                                    gossip::time_point now) = 0;
    virtual void tick(gossip::time_point now) = 0;
    virtual gossip::time_point next_deadline() const = 0;
    virtual std::optional<gossip::outgoing> poll_outgoing(std::span<std::byte> buffer) = 0;
    virtual std::optional<gossip::event> poll_event() = 0;
    virtual void observe_wall(std::uint64_t ms) = 0;
    virtual void leave() = 0;

    virtual std::optional<checkpointer_log_entry> poll_log() = 0;
    virtual checkpointer_status status() const = 0;
    virtual std::vector<gossip::peer> members() const = 0;
    virtual gossip::statistics statistics() const = 0;
};

} // namespace joinery::stream::detail::checkpointing
