// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../checkout.hpp"
#include "joinery_member.hpp"
#include "player.hpp"

namespace gossip_matrix {

/// Plays a scene of scenes.txt on this checkout's members, with further options or actions:
///
///     const result run = play_scene("hub-killed-n5", "hub=2 seed=3 4:restart:same");
///     CHECK(figure({run}, "delay_max") < 700);
inline result play_scene(const std::string& name, const std::string& more = "") {
    static const auto lines =
        read_scenes(joinery_test::checkout() / "tests/gossip/support/matrix/scenes.txt");
    const auto line = lines.find(name);
    if (line == lines.end()) throw bad_scene("there is no scene " + name);
    return play(line->second + ' ' + more, {make_member});
}

} // namespace gossip_matrix
