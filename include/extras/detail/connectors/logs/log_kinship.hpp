// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../logs_options.hpp"
#include "known_log.hpp"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <filesystem>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <tuple>
#include <utility>
#include <vector>

namespace joinery::extras::detail {

/// Tells from their paths whether files may be copies of each other, as rotation into another
/// folder or under another name makes them. Equal files of two servers are not.
///
/// Cost       a pass over all series for each one that is asked about.
class log_kinship {
public:
    enum class relation : std::uint8_t { foreign, unknown, kin, own };

    log_kinship(const series_files& series, log_copies rule) : series_(series), rule_(rule) {}

    bool may_be_copies(const log_copy& a, const log_copy& b) {
        if (rule_ == log_copies::anywhere || a.series == b.series) return true;
        if (rule_ == log_copies::within_log) return false;
        place& of_a = places()[a.series];
        place& of_b = places()[b.series];
        if (are_numbered_folders(of_a, of_b)) return false;
        const bool is_packed_elsewhere =
            a.gzip != b.gzip && of_a.name == of_b.name && !of_a.has_current && !of_b.has_current;
        return (is_packed_elsewhere && origins(of_a) == origins(of_b)) || are_kin(of_a, of_b);
    }
    /// Of a file to the series in which a known file was last seen.
    relation between(const log_copy& copy, const known_log& log) {
        const std::uint64_t last =
            log.series != 0 ? log_note::short_series(log.series) : log.note.series;
        if (rule_ == log_copies::anywhere || last == log_note::short_series(copy.series))
            return relation::own;
        if (last == 0) return relation::kin; // its bookmark has no note
        if (rule_ == log_copies::within_log) return relation::foreign;
        const auto found = series_.lower_bound(last << log_note::series_shift);
        if (found == series_.end() || log_note::short_series(found->first) != last)
            return relation::unknown;
        return may_be_copies(copy, *found->second.front()) ? relation::kin : relation::foreign;
    }
    /// Whether a file is never taken for one that had the name of another log.
    bool is_strict() const { return rule_ == log_copies::within_log; }
    bool guesses() const { return rule_ == log_copies::detect; }

private:
    /// Where the files of a series are.
    struct place {
        std::filesystem::path folder;
        std::string name;
        std::string folder_form;  ///< with a * for each number
        bool has_current = false; ///< a file has no date or number, and is not packed
        std::optional<std::vector<const place*>> origins = {};
    };

    std::map<std::uint64_t, place>& places() {
        if (!places_.empty()) return places_;
        for (const auto& [id, files] : series_) {
            std::filesystem::path path = files.front()->name.series();
            if (path.extension() == ".tmp") path.replace_extension(); // logrotate's renamecopy
            const auto is_current = [](const log_copy* each) {
                return each->name.is_current() && !each->gzip;
            };
            places_[id] = {path.parent_path(), path.filename().string(),
                           form_of_numbers(path.parent_path().string()),
                           std::ranges::any_of(files, is_current)};
        }
        return places_;
    }

    bool are_kin(place& a, place& b) {
        if (a.folder == b.folder && a.name == b.name) return true;
        const auto has = [&](place& of, const place* origin) {
            return std::ranges::count(origins(of), origin) > 0;
        };
        return has(a, &b) || has(b, &a) || std::ranges::any_of(origins(a), [&](const place* each) {
                   return is_named_after(a, *each) && is_named_after(b, *each) && has(b, each);
               });
    }
    // The nearest series with a current file from which these files may have been made.
    const std::vector<const place*>& origins(place& of) const {
        if (of.origins) return *of.origins;
        std::vector<const place*> nearest;
        std::tuple<bool, std::ptrdiff_t, std::ptrdiff_t> best;
        for (const auto& [id, each] : places_) {
            const bool is_named = is_named_after(of, each);
            if (!each.has_current || (of.has_current && !is_named)) continue;
            // Of a.log and a.1.log, the longer name is itself a rotated one.
            const std::tuple nearness{is_named, is_named ? -std::ssize(each.name) : 0,
                                      shared_folders(of, each)};
            if (nearness > best) nearest.clear();
            best = (std::max)(best, nearness);
            if (nearness == best) nearest.push_back(&each);
        }
        return of.origins.emplace(std::move(nearest));
    }

    // As a.log.bak and a-1.log are named after a.log, and so is old/a.log.1.
    static bool is_named_after(const place& copy, const place& origin) {
        if (copy.name == origin.name) return !copy.has_current;
        const auto adds_to = [&](std::string_view start, std::string_view joints) {
            return copy.name.size() > start.size() && copy.name.starts_with(start) &&
                   joints.find(copy.name[start.size()]) != start.npos;
        };
        const std::string_view name = origin.name;
        const std::size_t dot = (std::min)(name.rfind('.'), name.size());
        return adds_to(name, dot < name.size() ? "-_.~ 0123456789" : "-_.~ ") ||
               (adds_to(name.substr(0, dot), "-_. ") && copy.name.ends_with(name.substr(dot)));
    }
    static std::ptrdiff_t shared_folders(const place& a, const place& b) {
        return std::ranges::count_if(b.folder, [&](const std::filesystem::path& each) {
            return std::ranges::count(a.folder, each) > 0;
        });
    }
    static std::string form_of_numbers(std::string_view path) {
        std::string form;
        for (const char each : path)
            if (each < '0' || each > '9')
                form += each;
            else if (!form.ends_with('*'))
                form += '*';
        return form;
    }
    // As web1 and web2.
    static bool are_numbered_folders(const place& a, const place& b) {
        return a.folder_form == b.folder_form && a.folder != b.folder;
    }

    const series_files& series_;
    log_copies rule_;
    std::map<std::uint64_t, place> places_;
};

} // namespace joinery::extras::detail
