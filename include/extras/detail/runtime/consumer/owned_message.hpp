// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../../stream/message.hpp"

#include <algorithm>
#include <cstddef>
#include <string_view>
#include <vector>

namespace joinery::extras::detail {

/// A copy of a message, whose views point into this object.
class owned_message {
public:
    owned_message() = default;
    explicit owned_message(const stream::message& from) { assign(from); }
    owned_message(const owned_message&) = delete;
    owned_message& operator=(const owned_message&) = delete;
    ~owned_message() = default;

    /// Reuses the memory of the last message.
    void assign(const stream::message& from) {
        message_ = from;
        headers_.assign(from.headers.begin(), from.headers.end());
        message_.headers = headers_;

        std::size_t size = 0;
        for_each_view([&](const std::string_view& view) { size += view.size(); });
        if (size > text_.size()) text_.resize(size);
        char* next = text_.data();
        for_each_view([&](std::string_view& view) {
            const char* const begin = next;
            next = std::ranges::copy(view, next).out;
            view = {begin, view.size()};
        });
    }
    const stream::message& get() const { return message_; }
    std::size_t memory() const { return sizeof(*this) + text_.size(); }

private:
    void for_each_view(const auto& visit) {
        visit(message_.bytes);
        visit(message_.key);
        visit(message_.problem);
        for (auto& [name, value] : headers_) {
            visit(name);
            visit(value);
        }
    }

    stream::message message_;
    std::vector<stream::header> headers_;
    std::vector<char> text_;
};

} // namespace joinery::extras::detail
