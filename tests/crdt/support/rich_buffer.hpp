// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <crdt/rich_text.hpp>

#include <cstddef>
#include <map>
#include <string>
#include <vector>

namespace joinery::testing {

/// An editor's buffer with a format for each byte. It follows splices and spans that count bytes.
class rich_buffer {
public:
    rich_buffer() = default;
    /// A buffer with what a rich text or its content shows.
    template <class Text>
    static rich_buffer of(const Text& text) {
        rich_buffer buffer;
        buffer.apply(crdt::splice{0, 0, text.value()});
        for (const crdt::text_span& span : text.template spans<crdt::bytes>()) buffer.apply(span);
        return buffer;
    }

    /// New letters have a format that no text has, until a span covers them.
    void apply(const crdt::splice& change) {
        if (change.offset + change.erased > letters_.size()) return void(is_lost_ = true);
        letters_.replace(change.offset, change.erased, change.inserted);
        const auto first = formats_.begin() + static_cast<std::ptrdiff_t>(change.offset);
        const auto gap = formats_.erase(first, first + static_cast<std::ptrdiff_t>(change.erased));
        formats_.insert(gap, change.inserted.size(), format{{"", "not reported"}});
    }
    void apply(const crdt::text_span& span) {
        if (span.offset > letters_.size() || letters_.substr(span.offset, span.size) != span.text)
            return void(is_lost_ = true);
        for (std::size_t i = 0; i < span.size; ++i) formats_.at(span.offset + i) = span.marks;
    }

    /// Whether it has the letters and the formats of the text, and each change has fitted.
    bool shows(const auto& text) const { return !is_lost_ && *this == of(text); }

    bool operator==(const rich_buffer&) const = default;

private:
    using format = std::map<std::string, std::string>;

    std::string letters_;
    std::vector<format> formats_;
    bool is_lost_ = false;
};

/// The spans in one line, such as `The [bold link=x:fox] jumped`.
template <class Text>
std::string marked_up(const Text& text) {
    std::string line;
    for (const crdt::text_span& span : text.spans()) {
        std::string marks;
        for (const auto& [name, value] : span.marks)
            marks += (marks.empty() ? "" : " ") + name + (value.empty() ? "" : "=") + value;
        line += marks.empty() ? span.text : "[" + marks + ":" + span.text + "]";
    }
    return line;
}

} // namespace joinery::testing
