// SPDX-License-Identifier: Apache-2.0
// write FOLDER: stores one of everything in a new folder. It compiles with 0.9 and later releases.
#include "write_clusters.hpp"
#include "write_consumers.hpp"
#include "write_documents.hpp"
#include "write_folders.hpp"
#include "write_processors.hpp"
#include "write_services.hpp"
#include "write_states.hpp"
#include "write_totals.hpp"
#include "write_waits.hpp"

#include <filesystem>
#include <iostream>

int main(int argc, char** argv) {
    if (argc != 2 || std::filesystem::exists(argv[1])) {
        std::cerr << "usage: write FOLDER, which must not exist\n";
        return 2;
    }
    compat::states_writer::write(argv[1]);
    compat::folders_writer::write(argv[1]);
    compat::services_writer::write(argv[1]);
    compat::clusters_writer::write(argv[1]);
    compat::processors_writer::write(argv[1]);
    compat::consumers_writer::write(argv[1]);
    compat::totals_writer::write(argv[1]);
    compat::waits_writer::write(argv[1]);
    compat::documents_writer::write(argv[1]);
    return 0;
}
