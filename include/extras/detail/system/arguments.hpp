// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstddef>
#include <cstdint>
#include <limits>
#include <map>
#include <set>
#include <stdexcept>
#include <string>
#include <string_view>
#include <vector>

namespace joinery::extras::detail {

/// An error message for the user who started the program.
class usage_error : public std::runtime_error {
public:
    using std::runtime_error::runtime_error;
};

/// Redacts an argument for an error message: a URL or a connection string can have a password.
inline std::string redacted(std::string_view text) {
    const std::size_t scheme = text.find("://");
    const std::size_t mark = text.find_first_of("=@");
    if (scheme < mark) return std::string(text.substr(0, scheme)) + "://...";
    if (mark == text.npos) return std::string(text);
    return std::string(text.substr(0, text.find_first_of(":=@") + 1)) + "...";
}

/// A whole number in decimal digits, at most `most`. Throws a usage_error that begins with `what`.
inline std::uint64_t number_in(std::string_view text, const std::string& what,
                               std::uint64_t most = (std::numeric_limits<std::uint64_t>::max)()) {
    std::uint64_t read = 0;
    for (const char each : text) {
        if (each < '0' || each > '9') throw usage_error(what + ": not a number: " + redacted(text));
        const auto digit = static_cast<std::uint64_t>(each - '0');
        if (read > (most - digit) / 10)
            throw usage_error(what + ": more than " + std::to_string(most) + ": " + redacted(text));
        read = read * 10 + digit;
    }
    if (text.empty()) throw usage_error(what + " needs a number");
    return read;
}

/// Options of the command line: --name VALUE or --name=VALUE, each any number of times.
///
/// State      the values by name, and which names were asked for.
class arguments {
public:
    arguments() = default;
    arguments(int count, const char* const* given) {
        for (int i = 1; i < count; ++i) {
            std::string_view each = given[i];
            if (!each.starts_with("--") || each.size() == 2)
                throw usage_error("not an option: " + redacted(each));
            each.remove_prefix(2);
            if (const auto equals = each.find('='); equals != std::string_view::npos)
                values_[std::string(each.substr(0, equals))].emplace_back(each.substr(equals + 1));
            else if (i + 1 < count && !std::string_view(given[i + 1]).starts_with("--"))
                values_[std::string(each)].emplace_back(given[++i]);
            else
                bare_.insert(std::string(each));
        }
    }

    /// Whether the option is given without a value.
    bool has_bare(const std::string& name) {
        known_.insert(name);
        return bare_.contains(name);
    }
    const std::vector<std::string>& all(const std::string& name) {
        if (has_bare(name)) throw usage_error("--" + name + " needs a value");
        return values_[name];
    }
    std::string one(const std::string& name, const std::string& otherwise) {
        const auto& found = all(name);
        if (found.size() > 1) throw usage_error("--" + name + " is there more than once");
        return found.empty() ? otherwise : found.front();
    }
    bool has(const std::string& name) const {
        const auto at = values_.find(name);
        return at != values_.end() && !at->second.empty();
    }

    /// Whether the option is given.
    bool mentions(const std::string& name) const { return has(name) || bare_.contains(name); }

    /// Throws if an option was given but never read.
    void check_all_known() const {
        for (const auto& [name, values] : values_)
            if (!known_.contains(name)) throw usage_error("no such option: --" + redacted(name));
        for (const auto& name : bare_)
            if (!known_.contains(name)) throw usage_error("no such option: --" + redacted(name));
    }

private:
    std::map<std::string, std::vector<std::string>> values_;
    std::set<std::string> bare_;
    std::set<std::string> known_;
};

} // namespace joinery::extras::detail
