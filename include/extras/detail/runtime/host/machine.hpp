// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../../containers/hex.hpp"
#include "../../../../gossip/identity.hpp"
#include "../../../host_parts.hpp"
#include "../../../host_settings.hpp"
#include "../../system/addresses.hpp"
#include "../../system/secret_file.hpp"
#include "../../system/text.hpp"
#include "advertised.hpp"
#include "clocks.hpp"
#include "datagram_seal.hpp"
#include "host_disk.hpp"
#include "host_log.hpp"
#include "host_network.hpp"
#include "host_pages.hpp"
#include "option_reader.hpp"
#include "sleeper.hpp"
#include "stop_signals.hpp"

#include <asio/io_context.hpp>

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <filesystem>
#include <memory>
#include <optional>
#include <string>
#include <thread>
#include <utility>
#include <vector>

namespace joinery::extras::detail {

/// The system resources of a host, opened according to its settings and options.
struct machine {
    machine(host_settings chosen, host_parts given)
        : settings(std::move(chosen)), parts(std::move(given)), log(std::move(parts.logger)) {}

    host_settings settings;
    host_parts parts;
    option_reader options; ///< empty if the program has made the settings
    gossip::identity identity;

    host_log log;
    asio::io_context io;
    sleeper sleep{io};
    stop_signals signals{io};
    std::optional<host_network> network;
    std::optional<host_disk> disk;
    host_pages pages{log};

    /// These functions throw usage_error, open also what a folder throws.
    void read(option_reader given) {
        options = std::move(given);
        options.read_log_format(settings); // first, since errors are written in it
        log.configure(settings.name, settings.log_format);
        if (parts.is_ephemeral) settings.listen = "127.0.0.1:0";
        options.read_all(settings);
        if (const auto spanning_tree = options.read_spanning_tree())
            identity.overrides = std::make_shared<gossip::detail::host_overrides>(
                gossip::detail::host_overrides{.spanning_tree = spanning_tree});
    }
    void open() {
        const bool has_default_name = settings.name.empty();
        if (has_default_name) settings.name = machine_name();
        if (has_default_name && parts.is_ephemeral)
            settings.name += '-' + containers::to_hex(random_bytes()).substr(0, 6);
        if (parts.is_ephemeral) parts.backend = no_records();
        if (!parts.takes_signals) settings.takes_signals = false;
        const std::string data = settings.data.string();
        const bool has_url = is_url(data);
        if (parts.open_backend && !has_url && data.find_first_of(":=") < data.find('/'))
            throw usage_error("--data: this is neither a URL such as postgres://HOST/DATABASE nor "
                              "a folder (a folder of such a name begins with ./)");
        if (has_url && !std::filesystem::exists(settings.secret))
            throw usage_error("--data: a URL needs --secret with a file that exists (a folder of "
                              "such a name begins with ./)");
        if (settings.secret.empty()) settings.secret = settings.data / "secret";
        log.configure(settings.name, settings.log_format);
        check_name(settings.name);
        check_label(settings.cluster);
        if (settings.threads == 0) settings.threads = std::thread::hardware_concurrency();
        settings.encrypt = chosen_encryption();
        if (has_default_name && !parts.backend && !has_url) refuse_unused_folders();
        network.emplace(io, settings, log);
        if (!settings.status.empty()) pages.listen(io, settings.status);
        identity.name = settings.name;
        identity.seeds = settings.seeds;
        identity.zone = settings.zone;
        identity.expect = settings.expect;
        identity.cluster = settings.cluster;
        identity.accepted_cluster = settings.accept_cluster;
        identity.hand_on_ids = settings.hand_on_ids;
        identity.compression = settings.compress_gossip;
        secret_file secret(settings.secret);
        identity.secret = secret.read_or_make();
        identity.address = advertised(settings.advertise, network->socket().at());
        choose_keys();
        if (parts.backend || has_url)
            pages.add_readiness_check([this] { return disk->is_failing() ? "writes fail" : ""; });
        has_url && !parts.is_ephemeral ? open_url() : open_disk(std::move(parts.backend));
        identity.entropy = random_bytes();
        identity.started_ms = wall_ms();
        identity.stored = disk->take_records();
        // A store has no way to tell whether the records of another name are those of this member.
        if (has_default_name && has_url && !parts.is_ephemeral && identity.stored.empty())
            throw usage_error("--name is missing, and the store has no records of " +
                              settings.name +
                              ": give the name under which they are, or a new name to start empty");
        warn(secret);
        log.flush();
    }

    /// Warns of an advertised address that cannot lead to the socket from another machine.
    void check_address() const {
        const auto outside = endpoint_of<asio::ip::udp::endpoint>(identity.address);
        const auto inside = network->socket().at();
        if (outside && outside->address().is_loopback() != inside.address().is_loopback())
            log.warn("loopback_address", "listens at " + text_of(inside) + " and advertises " +
                                             identity.address +
                                             ": other machines cannot reach a loopback address");
    }

private:
    void open_disk(storage::any_backend backend) {
        const folder_options with{.on_result = [this] { sleep.wake(); },
                                  .wrap = parts.wrap_backend};
        disk.emplace(std::move(backend), settings.data / settings.name, with, log);
    }
    void open_url() {
        const std::string url = settings.data.string(); // it may have a password
        const auto end = std::chrono::steady_clock::now() + settings.wait_for_store;
        for (;; std::this_thread::sleep_for(std::chrono::seconds(1))) try {
                auto backend = parts.open_backend ? parts.open_backend(url, settings.name)
                                                  : storage::any_backend();
                if (backend) return open_disk(std::move(backend));
                throw usage_error(
                    "--data: this program has no adapter for " + url.substr(0, url.find(':')) +
                    (url.starts_with("redis") ? ": Redis can lose acknowledged writes"
                                              : ": see extras::host_parts::open_backend"));
            } catch (const storage::store_unavailable& failed) {
                if (std::chrono::steady_clock::now() >= end) throw;
                log.warn("store_unavailable", failed.what());
            }
    }
    void choose_keys() {
        read_accepted_secret();
        if (settings.encrypt != encryption::off) {
            network->use_cipher(identity, parts.cipher);
            identity.overhead = datagram_seal::overhead;
        }
        // Only the cipher tells the two apart. Engines agree on the secret for repair if all have
        // them in the same order.
        for (auto& other : identity.accepted_secrets)
            if (std::ranges::lexicographical_compare(other, identity.secret))
                other.swap(identity.secret);
    }
    void read_accepted_secret() try {
        if (settings.accept_secret.empty()) return;
        auto other = secret_file(settings.accept_secret).read();
        if (other != identity.secret) identity.accepted_secrets.push_back(std::move(other));
    } catch (const storage::store_failure& failed) {
        throw usage_error(std::string("--accept-secret: ") + failed.what());
    }
    encryption chosen_encryption() const {
        if (parts.cipher) return settings.encrypt.value_or(encryption::require);
        if (settings.encrypt.value_or(encryption::off) != encryption::off)
            throw usage_error("--encrypt: this program has no cipher; it must give its host "
                              "one in extras::host_parts");
        const auto at = listening_at<asio::ip::udp::endpoint>(settings.listen, "--listen");
        if (!settings.encrypt && !is_loopback(at.address()))
            throw usage_error("--listen: " + settings.listen +
                              " is beyond the loopback, and this program has no cipher: give its "
                              "host one in extras::host_parts, or pass --encrypt off to send plain "
                              "text");
        return encryption::off;
    }

    /// A recreated container keeps its volume but gets a new host name.
    void refuse_unused_folders() const {
        if (storage::posix_files().exists(settings.data / settings.name) != 0) return;
        std::string folders;
        for (const std::string& each : unused_folders(settings.data))
            folders += (folders.empty() ? "" : ", ") + (settings.data / each).string();
        if (!folders.empty())
            throw usage_error("--name is missing, and no process uses " + folders +
                              ": give a folder's name to continue with it, or a new name to start "
                              "empty");
    }
    void warn(const secret_file& secret) const {
        for (const std::string& each : options.unknown_variables())
            log.warn("unknown_variable", each + " belongs to no option and is ignored: see --help");
        if (secret.is_new() && !settings.seeds.empty())
            log.warn("secret_created", "created the secret " + settings.secret.string() +
                                           ": the seeds must have the same one");
        if (secret.is_open_to_others())
            log.warn("secret_readable",
                     "other users can read the secret: chmod 600 " + settings.secret.string());
        if (const int kept = network->socket().receive_buffer(); kept < settings.receive_buffer)
            log.warn("small_receive_buffer", "the system keeps " + std::to_string(kept) +
                                                 " bytes of datagrams, not " +
                                                 std::to_string(settings.receive_buffer) +
                                                 ": see sysctl net.core.rmem_max");
    }
};

} // namespace joinery::extras::detail
