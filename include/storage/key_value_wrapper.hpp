// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "key_value.hpp"

#include <cstddef>
#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <vector>

namespace joinery::storage {

/// A store in front of another one. It passes on each call that a derived class does not override.
class key_value_wrapper : public key_value {
public:
    key_value_wrapper(const key_value_wrapper&) = delete; // it would look like a second layer
    key_value_wrapper& operator=(const key_value_wrapper&) = delete;

    storage::capabilities capabilities() const override { return inner_->capabilities(); }
    std::uint64_t failovers() const override { return inner_->failovers(); }

protected:
    /// `inner` must outlive this object.
    explicit key_value_wrapper(key_value& inner) : inner_(&inner) {}
    key_value& inner() const { return *inner_; }

    std::vector<get_result> do_get(std::span<const std::string> keys,
                                   const read_options& how) override {
        return inner_->get_each(keys, how);
    }
    std::vector<apply_result> do_apply(std::span<const batch> batches,
                                       milliseconds timeout) override {
        return inner_->apply_each(batches, timeout);
    }
    scan_result do_scan(std::string_view prefix, std::string_view cursor, std::size_t limit,
                        const read_options& how) override {
        return inner_->scan(prefix, cursor, limit, how);
    }

private:
    key_value* inner_;
};

} // namespace joinery::storage
