// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../../stream/job_rules.hpp"
#include "../../system/text.hpp"
#include "file_form.hpp"
#include "guessed_text.hpp"
#include "text_decoder.hpp"
#include "utf8.hpp"

#include <algorithm>
#include <cstddef>
#include <string>
#include <string_view>
#include <strings.h>

namespace joinery::extras::detail {

/// How a source turns its files into text: by its option `encoding`, unless the rules guess.
class text_reading {
public:
    stream::job_rules rules = stream::detail::newest_rules;

    text_reading() = default;
    /// Throws std::invalid_argument if iconv does not know the encoding.
    explicit text_reading(std::string_view encoding) {
        const std::string name(encoding);
        // iconv would take an empty name for that of the locale.
        if (name.empty() || ::strcasecmp(name.c_str(), "UTF-8") == 0) return;
        named_.encoding = name;
        // A code unit is as wide as the character 0.
        const std::string zeros(4, '\0');
        const std::size_t characters = decoded(zeros).size();
        named_.units.width = zeros.size() / std::clamp<std::size_t>(characters, 1, zeros.size());
    }

    /// The option; empty for UTF-8.
    const std::string& encoding() const { return named_.encoding; }
    bool converts() const { return named_.is_converted() && !guesses_encoding(rules); }

    /// `head` is the first head_size bytes of a file, or all of a shorter one.
    file_form form_of(std::string_view head) const {
        return guesses_encoding(rules) ? guess_form(head) : named_form_of(head, false);
    }
    /// The same for a file that may have zeros behind its first line, where a machine crashed.
    file_form growing_form_of(std::string_view head) const {
        return guesses_encoding(rules) ? guess_growing_form(head) : named_form_of(head, true);
    }

private:
    file_form named_form_of(std::string_view head, bool may_have_gaps) const {
        if (const std::string_view name = container_of(head); !name.empty()) return {{}, name};
        file_form form = named_;
        const byte_order_mark mark = mark_of(head);
        if (!without_mark(decoded(mark.bytes)).empty()) {
            form.problem = "it begins with the byte-order mark of " + std::string(mark.encoding) +
                           ": set the option .encoding = \"" + std::string(mark.encoding) + '"';
            return form;
        }
        const std::string text = decoded(head);
        const std::string_view line = std::string_view(text).substr(0, text.find('\n'));
        const bool begins_as_text = !line.empty() && !line.contains('\0') && is_utf8(line);
        if (text.contains('\0') && !(may_have_gaps && begins_as_text))
            form.refusal = "zero bytes: binary data, or text that needs the option .encoding";
        return form;
    }
    std::string decoded(std::string_view bytes) const {
        std::string from(bytes);
        if (!named_.is_converted()) return from;
        std::string text;
        text_decoder(named_).decode(from, text);
        return text;
    }

    file_form named_;
};

} // namespace joinery::extras::detail
