// SPDX-License-Identifier: Apache-2.0
// Any folder of a document_set. For each record the input has its name, a byte, and a part. After
// an odd byte that part is the record. After an even one it is the bodies of its frames, which get
// valid checksums; the byte's higher bits may then choose a place for damage.
#include "../gossip/support/set_sample.hpp"
#include "target.hpp"

#include <algorithm>
#include <optional>

namespace set_folder_target {

using namespace stored_notes;
using fuzz::require;
namespace sets = gossip::detail::sets;

bytes framed(fuzz::source bodies, std::uint64_t link) {
    bytes record;
    while (!bodies.empty())
        if (const fuzz::view body = bodies.part(); !body.empty())
            link = storage::detail::append_frame(record, link, body.front(), body.subspan(1));
    return record;
}

memory_place folder_of(fuzz::source input) {
    memory_place place;
    while (!input.empty()) {
        const std::string name(sets::text_of(input.part()));
        const std::size_t how = input.byte();
        const fuzz::view content = input.part();
        if (!storage::is_record_name(name)) continue;
        const auto& format =
            name == sets::catalogue_name ? sets::catalogue_log : gossip::detail::document_format;
        bytes& record = place.records[name];
        record = how % 2 == 1 ? bytes(content.begin(), content.end())
                              : framed(fuzz::source(content), format.first_link);
        if (how > 1 && !record.empty()) record[record.size() * (how - 2) / 254] ^= std::byte{1};
    }
    return place;
}

std::optional<app_set> try_to_start(memory_place& place, bool salvages, std::uint64_t seed) {
    const memory_place before = place;
    const memory_backend backend{&place};
    try {
        if (salvages) return app_set::salvage(backend, gossip::test_seed{seed});
        return app_set(backend, gossip::test_seed{seed});
    } catch (const gossip::document_damaged&) {
        require(!salvages, "a salvage takes any damage");
    } catch (const storage::store_failure&) {}
    require(place.records == before.records, "a start that refuses changes nothing");
    return std::nullopt;
}

/// Null for a damaged document, and for one of another type, name or release.
app_set::handle try_to_open(app_set& set, const std::string& name) {
    try {
        return set.open(name);
    } catch (const storage::store_failure&) {
    } catch (const wire::decode_error&) {}
    return nullptr;
}

void check_keeps_records(const memory_place& before, const memory_place& after) {
    sets::catalogue_content listed;
    if (before.records.contains(sets::catalogue_name))
        sets::catalogue_reader(before.records.at(sets::catalogue_name), listed);
    const auto has = [&](const std::string& name, const bytes& content) {
        const auto found = after.records.find(name);
        return found != after.records.end() &&
               std::ranges::contains_subrange(found->second, content);
    };
    for (const auto& [name, content] : before.records) {
        const bool is_garbage = listed.garbage.contains(sets::record_folder::number_of(name));
        require(name == sets::catalogue_name || is_garbage || has(name, content) ||
                    has(name + "-torn", content),
                "only garbage is erased, and a salvaged record is kept");
    }
}

void use(const memory_place& given, bool salvages, std::uint64_t seed) {
    memory_place place = given;
    std::optional<app_set> set = try_to_start(place, salvages, seed);
    if (!set) return;
    check_keeps_records(given, place);

    std::vector<std::string> names = set->names();
    if (set->status("new") == gossip::document_status::absent) names.emplace_back("new");
    std::erase_if(names, [&](const std::string& name) { return !try_to_open(*set, name); });
    if (!names.empty()) put(*set->open(names.front()), "written");

    memory_place crashed = place;
    std::optional<app_set> again = try_to_start(crashed, false, seed + 1);
    require(again.has_value(), "a folder that has opened does so again, without a salvage");
    for (const std::string& name : names) {
        const app_set::handle document = try_to_open(*again, name);
        require(document != nullptr, "so does each document");
        require(name != names.front() || document->state().notes.contains("written"),
                "a write is durable");
    }
}

void run(const std::uint8_t* data, std::size_t size) {
    const fuzz::view input = std::as_bytes(std::span(data, size));
    const memory_place folder = folder_of(fuzz::source(input));
    const std::uint64_t seed = wire::content_hash64(input); // so no input can foresee a draw
    use(folder, false, seed);
    use(folder, true, seed);
}

const fuzz::target target("set_folder", run);

} // namespace set_folder_target
