// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <stdexcept>
#include <utility>

namespace joinery::extras::detail {

/// Marks this thread as being inside a program's function that runs under a replica's lock, so that
/// a call that would deadlock throws instead.
class reentry {
public:
    enum class in : std::uint8_t { nothing, read, update };

    reentry(const void* replica, in what)
        : replica_(replica), what_(what), outer_(std::exchange(innermost(), this)) {}
    reentry(const reentry&) = delete;
    reentry& operator=(const reentry&) = delete;
    ~reentry() { innermost() = outer_; }

    static in of(const void* replica) {
        for (const reentry* each = innermost(); each != nullptr; each = each->outer_)
            if (each->replica_ == replica) return each->what_;
        return in::nothing;
    }
    static void refuse(const void* replica) {
        if (of(replica) != in::nothing)
            throw std::logic_error("shared_replica: called from the function of a read or an "
                                   "update, which holds its lock");
    }

private:
    static const reentry*& innermost() {
        thread_local const reentry* mark = nullptr;
        return mark;
    }

    const void* replica_;
    in what_;
    const reentry* outer_;
};

} // namespace joinery::extras::detail
