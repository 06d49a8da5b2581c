// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../../gossip/application_message.hpp"
#include "../../../component.hpp"
#include "../../../host_settings.hpp"
#include "../../system/addresses.hpp"
#include "../../system/text.hpp"
#include "../../system/udp_batch.hpp"
#include "../../system/udp_port.hpp"
#include "clocks.hpp"
#include "datagram_seal.hpp"
#include "host_log.hpp"

#include <asio/io_context.hpp>

#include <chrono>
#include <cstddef>
#include <map>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <system_error>
#include <utility>
#include <vector>

namespace joinery::extras::detail {

/// Carries datagrams between a component and the socket, encrypted as the settings say.
///
/// State      the socket; the seal; the datagrams that wait for room in the system.
/// Invariant  under encryption::require no plain datagram is sent or handed to the component. Each
///            reason to refuse datagrams is logged at most once a minute.
/// Cost       no system call while nothing has come and nothing is to be sent.
class host_network {
public:
    using bytes_view = std::span<const std::byte>;

    /// Throws usage_error. Preconditions: the arguments outlive it; settings.encrypt is set.
    host_network(asio::io_context& io, const host_settings& settings, const host_log& log)
        : settings_(settings), log_(log), socket_(open(io, settings)) {
        socket_.on_trouble([&log](const std::string& line) { log.warn("seed_lookup", line); });
    }
    const udp_port& socket() const { return socket_; }

    /// Precondition of receive and send, unless encryption is off.
    void use_cipher(const gossip::identity& who, const cipher_factory& cipher) {
        seal_.emplace(who, cipher);
    }

    template <class Component>
    void receive(Component& component) {
        // The limits keep the loop responsive. An application's datagrams merge nothing, and get
        // more time, so that the batches made of them stay large.
        bool is_enough = false;
        const auto began = steady_now();
        for (int count = 0, merges = 0; !is_enough && may_have_more_; ++count) {
            const auto came = socket_.receive();
            if (!came) return watch();
            const auto now = steady_now();
            const auto opened = plain_of(*came);
            if (!opened || !gossip::is_message(*opened)) ++merges;
            const std::chrono::milliseconds limit(merges < 16 ? 5 : 1);
            is_enough = merges == 256 || (count >= 15 && now - began > limit);
            if (!opened) continue;
            const bytes_view datagram = *opened;
            const gossip::receipt got = component.receive(socket_.sender(), datagram, now);
            if (got.status == gossip::receipt::status::foreign_cluster) refuse_stranger();
            if (got.status == gossip::receipt::status::unsupported &&
                datagram_seal::looks_sealed(datagram))
                refuse("encrypted_refused", "encrypts, and this process runs with --encrypt off");
        }
    }
    /// If not, the io_context has a handler to run once a datagram comes.
    bool may_have_more() const { return may_have_more_; }

    /// Returns whether there was a datagram to send. It stays queued if the socket buffer is full.
    template <class Component>
    bool send(Component& component) {
        bool is_busy = false;
        while (!is_blocked_) {
            if (!next_) next_ = component.poll_outgoing(outgoing_);
            if (!next_ && batch_.count() == 0) return is_busy;
            is_busy = true;
            if (next_ && add_to_batch(*next_)) {
                next_.reset();
            } else if (!socket_.send(batch_)) {
                is_blocked_ = true;
                socket_.when_writable([this] { is_blocked_ = false; });
            }
        }
        return true;
    }

private:
    using clock = std::chrono::steady_clock;

    static udp_port open(asio::io_context& io, const host_settings& settings) {
        for (const auto& seed : settings.seeds)
            if (!split_address(seed))
                throw usage_error("--seed: not an ADDRESS:PORT: " + redacted(seed));
        const auto at = listening_at<asio::ip::udp::endpoint>(settings.listen, "--listen");
        try {
            return {io, at, settings.seeds, settings.receive_buffer};
        } catch (const std::system_error& failed) {
            throw usage_error("--listen: cannot have " + settings.listen + ": " +
                              failed.code().message());
        }
    }
    void watch() {
        may_have_more_ = false;
        socket_.when_readable([this] { may_have_more_ = true; });
    }

    /// False if the batch has to be sent first.
    bool add_to_batch(const gossip::outgoing& next) {
        const bool seals = settings_.encrypt >= encryption::send;
        if (!batch_.takes(next.to, next.size + (seals ? datagram_seal::overhead : 0))) return false;
        const auto datagram = bytes_view(outgoing_).first(next.size);
        if (seals)
            batch_.push(next.to, seal_.value().seal(datagram, wall_ms()));
        else
            batch_.push(next.to, datagram);
        return true;
    }
    /// Nothing if the datagram is refused.
    std::optional<bytes_view> plain_of(bytes_view datagram) {
        if (settings_.encrypt == encryption::off) return datagram;
        if (!datagram_seal::looks_sealed(datagram)) {
            if (settings_.encrypt != encryption::require) return datagram;
            refuse("plain_refused", "does not encrypt, and this process requires it");
            return std::nullopt;
        }
        const gossip::seal_status found = seal_.value().open(datagram, opened_, wall_ms());
        if (found == gossip::seal_status::ok) return opened_;
        if (found == gossip::seal_status::wrong_time)
            refuse("clock_differs", "is ignored: the two clocks differ by more than a minute");
        else if (found == gossip::seal_status::too_many_senders)
            refuse("too_many_senders", "is ignored: too many processes have sent within a minute");
        else if (found != gossip::seal_status::replayed) // networks repeat datagrams
            refuse_stranger();
        return std::nullopt;
    }

    void refuse_stranger() {
        refuse("foreign_cluster", "belongs to another cluster than " +
                                      printable(settings_.cluster) +
                                      ", or has another schema_name, or another secret than " +
                                      settings_.secret.string());
    }
    void refuse(std::string_view event, std::string_view why) {
        const auto now = clock::now();
        auto& silent_until = silent_until_.try_emplace(event, now).first->second;
        if (now < silent_until) return;
        silent_until = now + std::chrono::minutes(1);
        log_.warn(event, socket_.sender() + " " + std::string(why));
    }

    const host_settings& settings_;
    const host_log& log_;
    udp_port socket_;
    std::optional<datagram_seal> seal_;
    std::map<std::string_view, clock::time_point> silent_until_; ///< by event

    std::vector<std::byte> opened_;
    bool may_have_more_ = true;

    datagram_buffer outgoing_{};
    std::optional<gossip::outgoing> next_; ///< in outgoing_, waits behind the batch
    udp_batch batch_;
    bool is_blocked_ = false; ///< the system has no room
};

} // namespace joinery::extras::detail
