// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../storage/record_files.hpp"
#include "detail/connectors/sink/live_end.hpp"
#include "detail/connectors/sink/slot_folder.hpp"
#include "sink_snapshot.hpp"

#include <cstdint>
#include <filesystem>
#include <map>
#include <stdexcept>
#include <string>
#include <utility>

namespace joinery::extras {

/// The folder of a file_sink, for job_tool. Its backup is such a folder.
///
/// Invariant  a key never comes back, so keys that are read twice alike were there at one moment.
///            The bytes that they count never change.
class file_snapshot final : public sink_snapshot {
public:
    explicit file_snapshot(std::filesystem::path folder) : folder_(std::move(folder)) {}

    keys take() override {
        for (int tries = 0; tries < 10'000; ++tries) {
            if (const auto before = std::exchange(ends_, read()); before != ends_) continue;
            keys all;
            for (const auto& [name, end] : ends_) {
                const std::int64_t index = std::stoll(index_in(name));
                all[{name.starts_with("shard-") ? -1 - index : index}] = end.key;
            }
            return all;
        }
        throw std::runtime_error("the keys change too fast to be read: " + folder_.string());
    }
    void save(const std::filesystem::path& to) override {
        for (const auto& [slot, end] : ends_) {
            const auto path = to / slot;
            storage::make_folders(files_, path);
            slot_folder copy{files_, path};
            for (const auto& [name, size] : end.sizes) {
                if (size == 0) continue;
                std::filesystem::copy_file(folder_ / slot / name, path / name);
                copy.append(name, size, {}); // cuts off the later steps
                copy.append('.' + name, 0, {});
            }
            copy.replace_keys(end.encode());
        }
    }

private:
    using slot_folder = detail::slot_folder<storage::record_files>;

    static std::string index_in(const std::string& name) {
        return name.substr(name.starts_with("shard-") ? 6 : 0);
    }
    std::map<std::string, detail::live_end> read() {
        std::map<std::string, detail::live_end> all;
        for (const auto& each : std::filesystem::directory_iterator(folder_)) {
            const std::string name = each.path().filename().string(), index = index_in(name);
            if (index.empty() || index.find_first_not_of("0123456789") != index.npos) continue;
            const auto bytes = slot_folder{files_, each.path()}.read_keys();
            const auto end = bytes ? detail::live_end::decode(*bytes) : std::nullopt;
            if (!end) throw std::runtime_error(each.path().string() + " has no key of a live job");
            all[name] = *end;
        }
        return all;
    }

    std::filesystem::path folder_;
    storage::record_files files_;
    std::map<std::string, detail::live_end> ends_; ///< by the name of the slot's folder
};

} // namespace joinery::extras
