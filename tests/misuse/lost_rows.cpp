// SPDX-License-Identifier: Apache-2.0
#include <extras/file_sink.hpp>

void commit(joinery::extras::file_sink& sink, const joinery::stream::step_head& step) {
    const auto rows = [](auto files) { files.insert("traffic", 12); };
    sink.commit(step, rows);
}
