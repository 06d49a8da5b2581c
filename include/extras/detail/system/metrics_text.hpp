// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "json_text.hpp"
#include "text.hpp"

#include <cstdint>
#include <set>
#include <string>
#include <string_view>

namespace joinery::extras::detail {

/// A label that follows others. Without control characters a string of JSON is a label's value.
inline std::string label(const std::string& key, std::string_view value) {
    return "," + key + "=" + json_string(printable(value));
}

inline std::string seconds_text(std::uint64_t ms) {
    return std::to_string(ms / 1000) + "." + std::to_string(1000 + ms % 1000).substr(1);
}

/// Writes metrics in the exposition format of Prometheus.
///
/// Invariant  a family has each set of labels once, even if two names print alike.
class metrics_text {
public:
    metrics_text(const char* prefix, std::string_view node)
        : prefix_(prefix), node_(label("node", node).substr(1)) {}

    /// Begins the family to which the next samples belong.
    void family(const char* name, const char* type, const char* help) {
        family_ = prefix_ + name;
        labels_.clear();
        text_ += "# HELP " + family_ + " " + help + "\n# TYPE " + family_ + " " + type + "\n";
    }
    void sample(const std::string& labels, const std::string& value, const char* suffix = "") {
        if (labels_.insert(labels + suffix).second)
            text_ += family_ + suffix + "{" + node_ + labels + "} " + value + "\n";
    }
    const std::string& text() const { return text_; }

private:
    std::string prefix_;
    std::string node_;
    std::string family_;
    std::set<std::string> labels_;
    std::string text_;
};

} // namespace joinery::extras::detail
