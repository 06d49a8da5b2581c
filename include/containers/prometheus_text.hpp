// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <set>
#include <string>
#include <string_view>
#include <utility>

namespace joinery::containers {

/// Writes metrics in the exposition format of Prometheus. The caller escapes the labels.
///
/// Invariant  a family has each set of labels once: Prometheus refuses duplicates.
class prometheus_text {
public:
    /// Each name begins with `prefix`, and each sample's labels with `common_labels`.
    explicit prometheus_text(std::string prefix, std::string common_labels = {})
        : prefix_(std::move(prefix)), common_labels_(std::move(common_labels)) {}

    /// Begins the family to which the next samples belong.
    void family(std::string_view name, std::string_view type, std::string_view help) {
        family_ = prefix_ + std::string(name);
        written_.clear();
        text_ += "# HELP " + family_ + " " + std::string(help) + "\n";
        text_ += "# TYPE " + family_ + " " + std::string(type) + "\n";
    }
    void sample(const std::string& labels, const std::string& value, const char* suffix = "") {
        if (written_.insert(labels + suffix).second)
            text_ += family_ + suffix + "{" + common_labels_ + labels + "} " + value + "\n";
    }
    const std::string& text() const { return text_; }

private:
    std::string prefix_;
    std::string common_labels_;
    std::string family_;
    std::set<std::string> written_;
    std::string text_;
};

} // namespace joinery::containers
