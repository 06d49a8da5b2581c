// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <stdexcept>

namespace joinery::storage {

/// A store could not do what it was asked to; what was durable before still is.
class store_failure : public std::runtime_error {
public:
    using std::runtime_error::runtime_error;
};

/// Another process uses the store. Nothing was read or changed.
class store_in_use : public store_failure {
public:
    using store_failure::store_failure;
};

/// The store does not answer, and may again later.
class store_unavailable : public store_failure {
public:
    using store_failure::store_failure;
};

/// The store has changed under this process, which can never write to it again.
class store_fenced : public store_failure {
public:
    using store_failure::store_failure;
};

} // namespace joinery::storage
