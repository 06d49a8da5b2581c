// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../wire/error.hpp"

#include <stdexcept>
#include <string>
#include <string_view>

namespace joinery::crdt::detail {

/// The decode_error `bad_value`, with a sentence of its own.
class json_refusal : public wire::decode_error {
public:
    explicit json_refusal(const std::string& reason, std::string_view field = {})
        : decode_error({wire::errc::bad_value, 0, field}),
          text_(field.empty() ? reason : std::string(field) + ": " + reason) {}

    const char* what() const noexcept override { return text_.what(); }

private:
    std::runtime_error text_; ///< unlike a string, it is copied without an exception
};

} // namespace joinery::crdt::detail
