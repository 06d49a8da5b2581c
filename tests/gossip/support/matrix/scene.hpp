// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "options.hpp"

#include <algorithm>
#include <filesystem>
#include <fstream>
#include <iterator>
#include <set>
#include <sstream>

// A scene is a line of options and actions. The head of scenes.txt has the syntax.
namespace gossip_matrix {

/// Some members. Those that depend on the traffic are chosen when the action is due.
struct selector {
    enum class kind : std::uint8_t { listed, hub, hub_zone, leaf, same };
    kind by = kind::listed;
    std::set<std::size_t> listed;
};

enum class verb : std::uint8_t {
    kill,
    leave,
    restart,
    replace,
    burst,
    mute,
    cut,
    heal,
    // These impair a member: delays to and from it are reported apart.
    partition,
    pause,
    uplink,
    downlink,
    delay,
    loss,
    mtu,
    turn,
    disk_time
};

struct action {
    duration at{}; ///< since the measurement began
    verb what = verb::heal;
    selector who, whom;
    std::optional<double> amount;
};

struct scene {
    options given;
    std::vector<action> actions;
};

inline std::vector<std::string> split(const std::string& text, char separator) {
    std::vector<std::string> parts(1);
    for (const char each : text) {
        if (each == separator)
            parts.emplace_back();
        else
            parts.back() += each;
    }
    return parts;
}

inline std::set<std::size_t> members_of_zone(std::size_t zone, const options& given) {
    std::set<std::size_t> members;
    for (std::size_t node = 0; node < given.nodes; ++node)
        if (given.zone_of(node) == zone) members.insert(node);
    return members;
}

inline selector parse_selector(const std::string& text, const options& given) {
    using kind = selector::kind;
    const std::map<std::string, kind> roles{{"hub", kind::hub},
                                            {"hub-zone", kind::hub_zone},
                                            {"leaf", kind::leaf},
                                            {"same", kind::same}};
    if (const auto role = roles.find(text); role != roles.end()) return {role->second, {}};
    if (text == "all") return parse_selector("0-" + std::to_string(given.nodes - 1), given);
    if (text.starts_with('z')) {
        const auto zone = parse_count(text.substr(1), 0, static_cast<double>(given.zones - 1));
        return {kind::listed, members_of_zone(zone, given)};
    }
    selector chosen;
    const auto last_node = static_cast<double>(given.nodes - 1);
    for (const std::string& range : split(text, ',')) {
        const auto ends = split(range, '-');
        if (ends.size() > 2) throw bad_scene("\"" + range + "\" is not a range of members");
        const std::size_t first = parse_count(ends.front(), 0, last_node);
        const std::size_t last = parse_count(ends.back(), static_cast<double>(first), last_node);
        for (std::size_t node = first; node <= last; ++node) chosen.listed.insert(node);
    }
    return chosen;
}

/// `fields` are the time, the verb and its operands.
inline action parse_action(const std::vector<std::string>& fields, const options& given) {
    struct syntax {
        verb what;
        std::string operands; ///< the last one is optional if it is in brackets
        double most = largest_number;
    };
    const std::map<std::string, syntax> verbs{{"kill", {verb::kill, ":WHO"}},
                                              {"leave", {verb::leave, ":WHO[:SECONDS]"}},
                                              {"restart", {verb::restart, ":WHO[:RELEASE]", 1}},
                                              {"replace", {verb::replace, ":WHO[:RELEASE]", 1}},
                                              {"burst", {verb::burst, ":WHO:KEYS"}},
                                              {"mute", {verb::mute, ":WHO"}},
                                              {"cut", {verb::cut, ":WHO:WHOM"}},
                                              {"heal", {verb::heal, ""}},
                                              {"partition", {verb::partition, ":WHO"}},
                                              {"pause", {verb::pause, ":WHO:SECONDS"}},
                                              {"uplink", {verb::uplink, ":WHO:MB/S"}},
                                              {"downlink", {verb::downlink, ":WHO:MB/S"}},
                                              {"delay", {verb::delay, ":WHO:MS"}},
                                              {"loss", {verb::loss, ":WHO:SHARE", 1}},
                                              {"mtu", {verb::mtu, ":WHO:BYTES"}},
                                              {"turn", {verb::turn, ":WHO:MS"}},
                                              {"disk", {verb::disk_time, ":WHO:MS"}}};
    if (fields.size() < 2) throw bad_scene("it is neither NAME=NUMBER nor SECOND:VERB");
    const auto found = verbs.find(fields[1]);
    if (found == verbs.end()) throw bad_scene("there is no verb \"" + fields[1] + '"');
    const syntax& form = found->second;
    const std::size_t most_fields = split(form.operands, ':').size() + 1;
    const std::size_t least_fields = most_fields - (form.operands.ends_with(']') ? 1 : 0);
    if (fields.size() < least_fields || fields.size() > most_fields)
        throw bad_scene("the form is SECOND:" + fields[1] + form.operands);

    action parsed;
    parsed.what = form.what;
    parsed.at = times(parse_number(fields[0], -largest_number), 1s);
    if (parsed.at < -given.ramp || parsed.at > given.seconds)
        throw bad_scene("second " + fields[0] + " is before the ramp or after the last write");
    if (fields.size() > 2) parsed.who = parse_selector(fields[2], given);
    if (form.what == verb::cut)
        parsed.whom = parse_selector(fields[3], given);
    else if (fields.size() > 3)
        parsed.amount = parse_number(fields[3], 0, form.most);
    return parsed;
}

/// One action, or several if its time is FIRST+STEP*COUNT.
inline void add_actions(scene& to, const std::string& word) {
    const auto fields = split(word, ':');
    const auto series = split(fields[0], '*');
    if (series.size() == 1) return to.actions.push_back(parse_action(fields, to.given));
    const auto start = split(series[0], '+');
    if (series.size() != 2 || start.size() != 2) throw bad_scene("a series is FIRST+STEP*COUNT");
    const double first = parse_number(start[0], -largest_number), step = parse_number(start[1]);
    for (std::size_t index = 0; index < parse_count(series[1], 1, 10'000); ++index) {
        auto repeated = fields;
        repeated[0] = std::to_string(first + step * static_cast<double>(index));
        std::ranges::replace(repeated, std::string("#"), std::to_string(index));
        to.actions.push_back(parse_action(repeated, to.given));
    }
}

/// Of two values for one option, the later counts. Throws bad_scene, which quotes the word.
inline scene parse_scene(const std::string& line) {
    std::istringstream text(line);
    const std::vector<std::string> words(std::istream_iterator<std::string>(text), {});
    const auto for_each_word = [&](const auto& parse) {
        for (const std::string& word : words) {
            try {
                parse(word, word.find('='));
            } catch (const bad_scene& error) {
                throw bad_scene(word + ": " + error.what());
            }
        }
    };
    scene parsed;
    for_each_word([&](const std::string& word, std::size_t sign) {
        if (sign != word.npos)
            set_option(parsed.given, word.substr(0, sign), word.substr(sign + 1));
    });
    check_options(parsed.given);
    for_each_word([&](const std::string& word, std::size_t sign) {
        if (sign == word.npos) add_actions(parsed, word);
    });
    return parsed;
}

/// The line of each scene, by its name.
inline std::map<std::string, std::string> read_scenes(const std::filesystem::path& path) {
    std::ifstream file(path);
    if (!file) throw bad_scene("cannot read " + path.string());
    std::map<std::string, std::string> lines;
    for (std::string line; std::getline(file, line);) {
        std::istringstream words(line);
        std::string name, rest;
        if (!(words >> name) || name.starts_with('#')) continue;
        std::getline(words, rest);
        if (!lines.emplace(name, rest).second) throw bad_scene("two scenes are named " + name);
    }
    return lines;
}

} // namespace gossip_matrix
