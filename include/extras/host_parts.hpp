// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../storage/any_backend.hpp"
#include "any_cipher.hpp"
#include "log_record.hpp"

#include <functional>
#include <string>

namespace joinery::extras {

/// What a program hands to its host, so that the host itself needs no library for it:
///
///     extras::host host(argc, argv, {.cipher = extras::cipher_of<extras::sodium_cipher>});
struct host_parts {
    /// Encrypts the datagrams, unless --encrypt says otherwise. Without one, a host that listens
    /// beyond the loopback needs --encrypt off.
    cipher_factory cipher = {};
    /// Keeps the records in place of the folder data/name.
    storage::any_backend backend = {};
    /// Gets the log in place of stderr, one call at a time, mostly in the thread of host::run.
    std::function<void(const log_record&)> logger = {};
    /// Gets the backend or the folder, and returns what the host uses: to compress or encrypt.
    std::function<storage::any_backend(storage::any_backend)> wrap_backend = {};
    /// Opens --data URL for this member; returns no backend for a foreign scheme. See backend_of.
    std::function<storage::any_backend(const std::string& url, const std::string& name)>
        open_backend = {};
    /// False leaves SIGINT and SIGTERM to the program, whatever the settings say.
    bool takes_signals = true;
    /// For a process that keeps no records, as a checkpointer's worker. It has no folder, its
    /// default name is the machine's with a random suffix, and --listen defaults to a free port.
    bool is_ephemeral = false;
};

} // namespace joinery::extras
