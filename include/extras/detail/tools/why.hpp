// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "facts.hpp"

#include <ostream>
#include <set>
#include <string>
#include <vector>

namespace joinery::extras::detail {

/// Prints the facts under a key: a path as `show` gives it, or a part of one between dots,
/// or a string in a key or a value.
struct fact_printer {
    std::ostream& out;
    writer_names names;
    std::string key = {}; ///< empty: all
    std::size_t printed = 0;

    void print(const std::string& prefix, const std::vector<fact>& facts) {
        const std::string quoted = in_terms(key), wanted = "." + std::string(inside(quoted)) + ".";
        for (const fact& each : facts) {
            const bool is_wanted = key.empty() ||
                                   (each.path + each.value).find(quoted) != std::string::npos ||
                                   ("." + each.path + ".").find(wanted) != std::string::npos;
            if (!is_wanted) continue;
            out << prefix << names.line(each) << '\n';
            ++printed;
        }
    }

    /// What each state would gain and lose by merging the other, and for a key what both have.
    /// Returns whether it has printed a difference.
    template <class State>
    bool compare(const std::string& name_a, const State& a, const std::string& name_b,
                 const State& b) {
        State joined = a;
        crdt::merge(joined, b);
        const auto of_a = facts_of(a, names), of_b = facts_of(b, names);
        const auto of_both = facts_of(joined, names);
        if (!key.empty()) print("both have ", filtered(of_a, of_b, true));
        const std::size_t shared = printed;
        const auto side = [&](const std::string& name, const State& own, const State& other,
                              const std::vector<fact>& its) {
            if (crdt::equal(own, joined)) return;
            const auto lacking = facts_of(crdt::difference(other, own), names);
            const auto news = filtered(lacking, its, false);
            print(safe_line(name) + " lacks ", news.empty() ? lacking : news);
            auto outdated = filtered(its, of_both, false);
            std::erase_if(outdated, [](const fact& each) { return each.last_dot != 0; });
            print(safe_line(name) + " has outdated ", outdated);
        };
        side(name_a, a, b, of_a);
        side(name_b, b, a, of_b);
        return printed != shared;
    }

private:
    static std::vector<fact> filtered(std::vector<fact> all, const std::vector<fact>& others,
                                      bool keeps_shared) {
        const std::set<fact> known(others.begin(), others.end());
        std::erase_if(all, [&](const fact& each) { return known.contains(each) != keeps_shared; });
        return all;
    }
};

} // namespace joinery::extras::detail
