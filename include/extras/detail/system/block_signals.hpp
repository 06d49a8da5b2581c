// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <csignal>
#include <initializer_list>

namespace joinery::extras::detail {

/// Blocks signals in the calling thread, so that the program's threads get them. The library's
/// threads call it first, except those of host_thread, watches and on_change.
inline void block_signals() {
    ::sigset_t all;
    sigfillset(&all); // a macro on macOS
    // If these were blocked, a fault would end the process without the program's crash handler.
    for (const int fault : {SIGSEGV, SIGBUS, SIGFPE, SIGILL, SIGTRAP, SIGSYS})
        sigdelset(&all, fault);
    ::pthread_sigmask(SIG_SETMASK, &all, nullptr);
}

} // namespace joinery::extras::detail
