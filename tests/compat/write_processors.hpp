// SPDX-License-Identifier: Apache-2.0
#pragma once

// The kinds of data that release 0.5 added.

#include "processors.hpp"
#include "write_services.hpp"

namespace compat::processors_writer {

inline void presence(const path& file) {
    auto engine = lobby_engine(1);
    engine.tick(gossip::time_point(1s));
    for (const char* guest : {"bob", "cy", "dan"}) engine.put(&lobby::online, guest, "busy");
    engine.erase(&lobby::online, "cy");
    services_writer::save(file, engine.state());
}

inline void write(const path& to) {
    std::filesystem::create_directories(to / "checkpointer");
    for (const std::uint32_t group : {1U, 2U}) count_in_group(to / "checkpointer", group);
    std::filesystem::remove(to / "checkpointer/secret");
    presence(to / "presence");
}

} // namespace compat::processors_writer
