// SPDX-License-Identifier: Apache-2.0
// Any bytes as a growing log of any format: blocks give what single polls give, also in a replay.
#include "../extras/connectors/block_comparison.hpp"
#include "../extras/connectors/saved_text.hpp"
#include "target.hpp"

#include <cstddef>
#include <cstdint>
#include <span>
#include <string>

namespace log_blocks_target {

using namespace extras_test;
using namespace extras_test::blocks;

// Input: the format; its separator; flags; the block size; the initial file size; the file.
void run(const std::uint8_t* data, std::size_t size) {
    fuzz::source in(std::as_bytes(std::span(data, size)));
    const auto kind = static_cast<format>(in.below(formats));
    const char separator = ",;\t "[in.below(4)];
    const unsigned flags = in.byte();
    std::size_t block = in.byte();
    const std::size_t share = in.byte();
    std::string bytes(reinterpret_cast<const char*>(in.all().data()), in.all().size());
    if ((flags & 1U) != 0) bytes = gzip(bytes);
    extras::logs_options options = at_once;
    if ((flags & 2U) != 0) options.max_line = 70;

    const log_folder folder;
    comparison both(folder, options, framing_of(kind, separator),
                    static_cast<stream::job_rules>(flags / 16 % 5));
    const std::size_t first = bytes.size() * share / 255;
    for (const std::string& piece : {bytes.substr(0, first), bytes.substr(first)}) {
        append(folder / "a.log", piece);
        const std::string difference = both.read([&] { return block = (5 * block + 3) % 128; });
        fuzz::require(difference.empty(), difference);
        if ((flags & 8U) != 0) both.replay();
    }
}

const fuzz::target target("log_blocks", run);

} // namespace log_blocks_target
