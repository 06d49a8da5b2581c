// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../../wire/limits.hpp"
#include "../../../host_settings.hpp"
#include "../../system/arguments.hpp"
#include "environment.hpp"

#include <algorithm>
#include <array>
#include <cstdint>
#include <initializer_list>
#include <map>
#include <optional>
#include <stdexcept>
#include <string>
#include <string_view>
#include <unistd.h>
#include <utility>
#include <vector>

namespace joinery::extras::detail {

inline constexpr std::string_view host_options = R"(
  --name NAME            unique in the cluster (default: the name of the machine)
  --listen ADDRESS:PORT  where it listens (default: 127.0.0.1:7117; port 0: any)
  --advertise HOST:PORT  where the others reach it, if not there: behind address translation, or
                         when it listens at 0.0.0.0. Without :PORT, the port of --listen
  --seed ADDRESS:PORT    one of the others, to find the cluster; may be there several times
  --data DIR             it keeps what it knows in DIR/NAME (default: data)
  --data URL             or in postgres://HOST/DATABASE, s3://BUCKET/PREFIX or sqlite:FILE, if the
                         program has that adapter. The file of --secret must then exist
  --expect N             how many processes there are to be
  --zone ZONE            where it runs; others in the same zone are asked more often
  --secret FILE          32 random bytes that all processes share (default: DIR/secret). The first
                         process makes the file. Processes on one machine can name the same one;
                         to another machine, copy it before the first start there:
                         scp DIR/secret MACHINE:DIR/secret
  --accept-secret FILE   a second secret that lets processes in. To change the secret of a running
                         cluster, restart all processes with the new one here, then with the two
                         exchanged, then without this option
  --cluster LABEL        keeps clusters apart that share a secret (default: joinery)
  --accept-cluster LABEL also lets in processes of that label. To change the label of a running
                         cluster, restart all processes with the old one here, then without
  --encrypt [MODE]       off, accept, send or require: encrypts datagrams with a key derived from
                         the secret (default: require). A program without a cipher has only off,
                         and needs this option to listen beyond the loopback. To switch a running
                         cluster, restart all processes with each mode in turn
  --status PORT          serves a picture of the cluster, /status, /metrics, /healthz and /readyz
                         over HTTP on this machine alone; ADDRESS:PORT serves them to others
  --log-format FORMAT    brief, text (with time, level and event) or json (default: brief)
  --threads N            processes the partitions of a job on N threads (default: 1; 0: one for
                         each core)
  --until-caught-up      a live job reads the input that is there, emits the windows that are
                         sealed, and ends; the next run continues
  --hand-on-ids          for replicas and shards whose members start without their old disks: a new
                         member reuses the replica id of one that has stopped cleanly
  --compress-gossip      compresses updates and states for the members that have this option too;
                         the sizes of datagrams then hint at their content, even if encrypted
  --help                 prints this

Each option can also be set in the environment, as JOINERY_HOST_NAME or JOINERY_HOST_LOG_FORMAT;
JOINERY_HOST_SEED is a list with commas. The command line wins.
JOINERY_HOST_SPANNING_TREE=false or true has no option; it overrides the program's choice of whether
a busy cluster sends small updates along a spanning tree.
)";

inline constexpr std::string_view ephemeral_options = R"(
This program keeps only the secret in DIR. By default its name has a random suffix, and it listens
at any free port of 127.0.0.1.
)";

inline std::string machine_name() {
    std::array<char, 256> name{};
    return ::gethostname(name.data(), name.size() - 1) == 0 ? name.data() : "";
}

/// Throws usage_error if there can be no such member or no such folder.
inline void check_name(const std::string& name) {
    const auto is_bad = [](char each) {
        return each == '/' || each == 0x7f || static_cast<unsigned char>(each) < 0x20;
    };
    bool is_good = !name.empty() && name.size() <= 255 && name.front() != '.';
    for (const char each : name) is_good = is_good && !is_bad(each);
    if (!is_good)
        throw usage_error("--name: 1 to 255 bytes without '/', and no '.' at the beginning");
}

inline void check_label(const std::string& label) {
    if (label.empty()) throw usage_error("--cluster: the label is empty");
}

inline bool is_url(const std::string& data) {
    const std::size_t end = data.find_first_of(":/");
    return data.starts_with("sqlite:") || (end != data.npos && data.compare(end, 3, "://") == 0);
}

/// Whether only the host may read this option. A program that took --cluster for its own, for
/// example, would also set the cluster's label with it.
inline bool is_reserved_option(std::string_view name) {
    constexpr std::array<std::string_view, 10> reserved{
        "accept-cluster", "accept-secret", "advertise",  "cluster", "compress-gossip",
        "encrypt",        "hand-on-ids",   "log-format", "threads", "until-caught-up"};
    return std::ranges::contains(reserved, name);
}

/// The options of a host and of its program, from the command line and the environment.
///
/// State      both sources; which options have been read.
class option_reader {
public:
    option_reader() = default;
    option_reader(int argc, const char* const* argv)
        : given_(argc, argv), variables_(host_variables()) {}

    bool wants_help() { return given_.has_bare("help"); }

    arguments& command_line() { return given_; }
    /// The same, for the program to read its own option. Throws std::invalid_argument if that is
    /// reserved, whether or not it is given.
    arguments& command_line_for(const std::string& name) {
        if (is_reserved_option(name))
            throw std::invalid_argument("--" + name + " is an option of the host: rename yours, " +
                                        "or read the value from host.settings()");
        return given_;
    }

    /// These throw usage_error.
    void read_all(host_settings& into) {
        read_basics(into);
        read_encrypt(into);
        read_labels(into);
        into.advertise = one("advertise", "");
        into.accept_secret = one("accept-secret", "");
        into.threads = wire::as_size(number_in(one("threads", "1"), "--threads", 1024));
        into.until_caught_up = is_on("until-caught-up");
        into.hand_on_ids = is_on("hand-on-ids");
        into.compress_gossip = is_on("compress-gossip");
    }
    void read_basics(host_settings& into) {
        into.name = one("name", "");
        into.listen = one("listen", into.listen);
        into.seeds = given_.mentions("seed") ? given_.all("seed") : items_of(one("seed", ""));
        into.data = one("data", into.data);
        into.expect =
            wire::as_size(number_in(one("expect", "0"), "--expect", std::uint64_t{1} << 20U));
        into.zone = one("zone", "");
        into.secret = one("secret", "");
        into.status = one("status", "");
    }
    void read_labels(host_settings& into) {
        into.cluster = one("cluster", host_settings().cluster);
        check_label(into.cluster);
        into.accept_cluster = one("accept-cluster", "");
    }
    void read_encrypt(host_settings& into) {
        if (!given_.has("encrypt") && given_.has_bare("encrypt"))
            into.encrypt = encryption::require;
        else if (given_.has("encrypt") || variables_.contains(variable_of("encrypt")))
            into.encrypt = choice<encryption>("encrypt", {"off", "accept", "send", "require"});
    }
    void read_log_format(host_settings& into) {
        into.log_format = choice<log_format>("log-format", {"brief", "text", "json"});
    }
    /// Only a variable, since a program may have a flag of this name. Nothing if it is unset.
    std::optional<bool> read_spanning_tree() const {
        const auto at = variables_.find(variable_of("spanning-tree"));
        if (at == variables_.end()) return std::nullopt;
        const auto& [variable, word] = *at;
        if (word != "false" && word != "true")
            throw usage_error(variable + ": not one of false, true: " + redacted(word));
        return word == "true";
    }
    /// Throws usage_error for an unknown option.
    void check() const { given_.check_all_known(); }

    /// The variables JOINERY_HOST_* that belong to no option.
    std::vector<std::string> unknown_variables() const {
        auto left = variables_;
        for (const char* each :
             {"name", "listen", "advertise", "seed", "data", "expect", "zone", "secret", "encrypt",
              "status", "log-format", "threads", "accept-secret", "until-caught-up", "hand-on-ids",
              "cluster", "accept-cluster", "compress-gossip", "spanning-tree"})
            left.erase(variable_of(each));
        std::vector<std::string> names;
        names.reserve(left.size());
        for (const auto& each : left) names.push_back(each.first);
        return names;
    }
    /// An error that begins with an option names the variable instead, if the value came from one.
    std::string with_source(const std::string& error) const {
        if (!error.starts_with("--")) return error;
        const auto end = (std::min)(error.find_first_of(": "), error.size());
        if (!error.substr(end).starts_with(':')) return error; // it is not about a value
        const std::string name = error.substr(2, end - 2);
        if (given_.mentions(name) || !variables_.contains(variable_of(name))) return error;
        return variable_of(name) + error.substr(end);
    }

private:
    bool is_on(const std::string& name) {
        return given_.has_bare(name) || choice<bool>(name, {"false", "true"});
    }
    std::string one(const std::string& name, const std::string& otherwise) {
        if (given_.mentions(name)) return given_.one(name, otherwise);
        const auto at = variables_.find(variable_of(name));
        return at == variables_.end() ? otherwise : at->second;
    }
    /// `words` are in the order of the enumeration; the first one is the default.
    template <class Enum>
    Enum choice(const std::string& name, std::initializer_list<std::string> words) {
        const std::string word = one(name, *words.begin());
        const auto* at = std::find(words.begin(), words.end(), word);
        if (at != words.end()) return static_cast<Enum>(at - words.begin());
        std::string all;
        for (const auto& each : words) all += (all.empty() ? "" : ", ") + each;
        throw usage_error("--" + name + ": not one of " + all + ": " + redacted(word));
    }

    arguments given_;
    std::map<std::string, std::string> variables_;
};

} // namespace joinery::extras::detail
