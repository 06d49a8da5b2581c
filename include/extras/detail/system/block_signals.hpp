// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <csignal>
#include <initializer_list>

namespace joinery::extras::detail {

/// Called first by each thread of the library: signals are for the threads of the program.
inline void block_signals() {
    ::sigset_t all;
    sigfillset(&all); // a macro on macOS
    // If these were blocked, a fault would end the process without the program's crash handler.
    for (const int fault : {SIGSEGV, SIGBUS, SIGFPE, SIGILL, SIGTRAP, SIGSYS})
        sigdelset(&all, fault);
    ::pthread_sigmask(SIG_SETMASK, &all, nullptr);
}

} // namespace joinery::extras::detail
