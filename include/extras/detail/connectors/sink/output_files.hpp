// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../../storage/detail/shared/open_file.hpp"
#include "../../../../storage/record_files.hpp"
#include "../../../../stream/step.hpp"
#include "../../../../stream/store.hpp"
#include "../../../../wire/hash.hpp"
#include "../../../../wire/reader.hpp"
#include "../../../../wire/writer.hpp"
#include "key_bytes.hpp"
#include "live_end.hpp"
#include "slot_folder.hpp"

#include <cstddef>
#include <cstdint>
#include <filesystem>
#include <optional>
#include <span>
#include <string_view>
#include <vector>

namespace joinery::extras::detail {

/// The commit record of a partition: its last key, and the committed length of its output.
struct output_end {
    std::optional<stream::step_key> key;
    std::uint64_t size = 0;

    friend bool operator==(const output_end&, const output_end&) = default;
};

/// The folder of one partition's output. Its user holds the lock.
///
/// State      `lines`: the output; `keys`: each end that it has had, from some time on.
/// Invariant  an end is written after its lines are synced: what is in `lines` behind the last end
///            was torn by a crash, and is cut off before the next lines. `keys` begins with an end,
///            since it is put in place whole, and only its last one can be torn.
/// Cost       two syncs for each end, and two more for one in 600.
template <storage::record_file_system Files>
class output_files {
public:
    output_files(Files& files, const std::filesystem::path& folder) : folder_{files, folder} {}

    /// The durable end. `known` is what this process has itself made durable; anything else may be
    /// in memory only, left by a process whose sync failed.
    output_end read(const std::optional<output_end>& known) {
        const auto stored = folder_.read_keys();
        if (!stored) {
            folder_.check_unused("lines");
            folder_.secure_keys(encode({}));
            return {};
        }
        const std::vector<std::byte>& bytes = *stored;
        if (live_end::decode(bytes)) refuse_finite(folder_.path.string());
        const std::size_t whole = bytes.size() / end_bytes;
        for (std::size_t i = whole; i > 0; --i) {
            const auto found = decode(std::span(bytes).subspan((i - 1) * end_bytes, end_bytes));
            if (!found) continue;
            folder_.check_size("lines", folder_.size_of("lines"), found->size);
            const bool torn = i * end_bytes != bytes.size();
            if (torn || whole >= ends_max || found != known) folder_.secure_keys(encode(*found));
            return *found;
        }
        throw stream::store_failure("the keys of the output cannot be read: " + keys().string());
    }

    /// Adds lines and makes their end the last one. After an exception, read() tells which is.
    void add(const output_end& before, std::string_view text, const output_end& after) {
        if (!text.empty()) folder_.append("lines", before.size, text);
        const auto path = keys();
        storage::open_file<Files> file(folder_.files, folder_.files.append(path), path);
        file.write(encode(after));
        storage::succeed(file.sync(), "sync", path);
    }

private:
    static constexpr std::size_t end_bytes = 16 + key_bytes + 8;
    static constexpr std::size_t ends_max = 600;

    std::filesystem::path keys() const { return folder_.path / "keys"; }

    static std::vector<std::byte> encode(const output_end& end) {
        wire::writer body;
        put_key(body, end.key);
        body.fixed64(end.size);
        wire::writer all;
        wire::content_digest(body.bytes()).write(all);
        all.raw(body.bytes());
        return all.take();
    }
    static std::optional<output_end> decode(std::span<const std::byte> bytes) {
        wire::reader r(bytes);
        wire::digest checksum;
        checksum.read(r);
        output_end end;
        end.key = get_key(r);
        end.size = r.fixed64();
        if (!r.ok() || wire::content_digest(bytes.subspan(16)) != checksum) return std::nullopt;
        return end;
    }

    slot_folder<Files> folder_;
};

} // namespace joinery::extras::detail
