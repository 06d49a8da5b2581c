// SPDX-License-Identifier: Apache-2.0
#pragma once

// The kinds of data that release 0.6 added.

#include "consumers.hpp"

namespace compat::consumers_writer {

/// Three workers in turn handle a click each. The last one's row is committed, but not delivered.
inline void write(const path& to) {
    const path folder = to / "consumer";
    std::filesystem::create_directories(folder);
    extras_test::write_file(folder / "clicks.csv", "at,user\n");

    log_click(folder, 10, "ann");
    run_consumer(folder, run_end::stop);
    log_click(folder, 20, "bob");
    run_consumer(folder, run_end::stop);

    extras::sqlite store((folder / "store.db").string());
    stream::checkpoint_store(store, "clicks").pin("two-clicks");

    log_click(folder, 30, "ann");
    run_consumer(folder, run_end::crash);
    std::filesystem::remove(folder / "secret");
}

} // namespace compat::consumers_writer
