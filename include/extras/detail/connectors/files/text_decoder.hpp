// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "file_form.hpp"
#include "guessed_text.hpp"

#include <algorithm>
#include <array>
#include <cerrno>
#include <cstddef>
#include <cstdint>
#include <iconv.h>
#include <memory>
#include <stdexcept>
#include <string>
#include <type_traits>

namespace joinery::extras::detail {

/// Converts the bytes of one file to UTF-8, from its start and in blocks of any size.
class text_decoder {
public:
    /// Throws std::invalid_argument if iconv does not know the encoding.
    explicit text_decoder(const file_form& form = {}) : units_(form.units) {
        if (form.encoding.empty()) return;
        const iconv_t opened = ::iconv_open("UTF-8", form.encoding.c_str());
        if (reinterpret_cast<std::intptr_t>(opened) == -1)
            throw std::invalid_argument("iconv cannot convert from the encoding " + form.encoding +
                                        "; `iconv -l` lists those that it knows");
        iconv_.reset(opened);
    }

    /// Moves `from` to the end of `to`, and leaves an incomplete character. What is no character
    /// becomes a byte that UTF-8 does not have, so its line fails the check that each line gets.
    /// Precondition: the form is_converted().
    void decode(std::string& from, std::string& to) {
        if (!iconv_) {
            has_replaced_ = !transcode(units_, from, to) || has_replaced_;
            return;
        }
        char* next = from.data();
        std::size_t left = from.size();
        for (int error = 0; left > 0 && error != EINVAL;) {
            error = convert(&next, &left, to);
            if (error == 0 || error == E2BIG || error == EINVAL) continue;
            const std::size_t skipped = (std::min)(units_.width, left);
            next += skipped;
            left -= skipped;
            to += '\xff';
        }
        from.erase(0, from.size() - left);
    }
    /// At the end of the file. In Windows-1255 and 1258, iconv holds a letter back for its accent.
    void finish(std::string& to) {
        if (iconv_ && units_.width == 1) convert(nullptr, nullptr, to);
    }
    /// Whether older rules have read a code unit as U+FFFD.
    bool has_replaced() const { return has_replaced_; }

private:
    struct closer {
        void operator()(iconv_t opened) const { ::iconv_close(opened); }
    };

    /// Returns 0, or the errno that has stopped iconv.
    int convert(char** from, std::size_t* left, std::string& to) {
        std::array<char, 8192> block; // NOLINT(*-member-init): iconv fills what is read
        char* end = block.data();
        std::size_t room = block.size();
        const int error = ::iconv(iconv_.get(), from, left, &end, &room) == SIZE_MAX ? errno : 0;
        to.append(block.data(), end);
        return error;
    }

    code_units units_;
    std::unique_ptr<std::remove_pointer_t<iconv_t>, closer> iconv_;
    bool has_replaced_ = false;
};

} // namespace joinery::extras::detail
