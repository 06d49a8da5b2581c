// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../storage/key_value.hpp"
#include "../../../stream/archive_request.hpp"
#include "../../../stream/track.hpp"

#include <algorithm>
#include <chrono>
#include <exception>
#include <map>
#include <optional>
#include <stdexcept>
#include <string>
#include <utility>
#include <vector>

namespace joinery::extras::detail {

/// The objects of one job in a store; docs/internals/stream-format.md has the keys.
///
/// Invariant  an object's parts are written between two small index entries, and erased between
///            them. So a listing finds what a crash has left half done. It also asks whether the
///            parts exist, as a deletion can overtake another worker's upload.
class archive_objects {
public:
    archive_objects(storage::key_value& store, const std::string& job)
        : store_(&store), prefix_("archive/" + job + '/') {
        if (job.empty() || job.find('/') != std::string::npos)
            throw std::invalid_argument("job_archive: a job's name is not empty and has no '/'");
        if (!store.capabilities().keeps_acknowledged)
            throw std::invalid_argument("job_archive: this store may lose acknowledged writes");
    }

    /// Fills in the answer.
    void perform(stream::archive_request& asked) const {
        using enum stream::archive_request::kind;
        try {
            switch (asked.what) {
                case put: upload(asked.object, std::exchange(asked.bytes, {})); break;
                case get: asked.bytes = download(asked.object); break;
                case erase: remove(asked.object); break;
                case list: read_index(asked); break;
            }
            asked.is_done = true;
        } catch (const std::exception& failed) {
            const auto* error = dynamic_cast<const storage::store_error*>(&failed);
            asked.is_lost = error != nullptr && error->why == cause::corrupt;
            asked.problem = failed.what();
        }
    }

private:
    using object = stream::archive_object;
    using bytes = std::vector<std::byte>;
    using cause = storage::store_error::cause;
    struct index_entry {
        object of;
        std::uint64_t parts = 0;
    };

    static constexpr std::size_t max_part = 4U << 20U;
    /// Enough for 64 KiB a second.
    static std::chrono::milliseconds timeout_for(std::size_t size) {
        return storage::default_timeout + std::chrono::seconds(size >> 16U);
    }

    std::string key_of(const char* folder, const object& of, const std::string& last) const {
        std::string key = prefix_ + folder;
        for (const std::uint64_t each : {std::uint64_t{of.partition}, std::uint64_t{of.line.number},
                                         of.line.id, of.at.offset, of.at.root.hi, of.at.root.lo})
            key += std::to_string(each) + '-';
        return key + last;
    }
    std::string begun(const object& of) const { return key_of("index/", of, "begun"); }
    std::string done(const object& of) const { return key_of("index/", of, "done"); }
    std::string part(const object& of, std::uint64_t n) const {
        return key_of("parts/", of, std::to_string(n));
    }

    static std::string text_of(std::span<const std::byte> all) {
        return {reinterpret_cast<const char*>(all.data()), all.size()};
    }
    static std::string encoded(const object& of, std::uint64_t parts) {
        wire::writer w;
        w.u8(1);
        stream::track{of.line, of.partition}.write(w);
        of.at.write(w);
        w.varint(parts);
        return text_of(w.bytes());
    }
    std::optional<index_entry> decoded(const std::string& key, const std::string& value) const {
        wire::reader r(std::as_bytes(std::span(value)));
        stream::track which;
        stream::stable_cut at;
        const bool is_known = r.u8() == 1;
        which.read(r);
        at.read(r);
        const index_entry made{{which.partition, which.line, at}, r.varint()};
        const bool fits = is_known && r.ok() && r.left() == 0 && made.parts <= 1U << 24U &&
                          (key == begun(made.of) || key == done(made.of));
        return fits ? std::optional(made) : std::nullopt;
    }

    static void check(const storage::status& result) {
        if (!result.ok()) throw std::runtime_error("the store does not answer: " + result.reason);
    }
    [[noreturn]] static void lost(const std::string& key, const char* how) {
        throw storage::store_error(cause::corrupt, key + " is " + how);
    }
    std::optional<std::string> read(const std::string& key, std::size_t size = 0) const {
        storage::get_result found = store_->get(key, {timeout_for(size)});
        check(found);
        return std::move(found.value);
    }
    // 0 if there is no such index entry.
    std::uint64_t parts_in(const std::string& key) const {
        const auto value = read(key);
        const auto entry = value ? decoded(key, *value) : index_entry{};
        if (!entry) lost(key, "damaged");
        return entry->parts;
    }
    /// Returns whether the key is new.
    bool create(const std::string& key, const std::string& value) const {
        const storage::apply_result result = store_->apply(
            {{.key = key, .value = value, .expect = storage::absent, .may_repeat = true}},
            timeout_for(value.size()));
        if (result.outcome != storage::outcome::conflict)
            check(result);
        else if (const auto found = read(key, value.size()); found != value)
            lost(key, found ? "damaged" : "being written or erased by another");
        return result.ok();
    }
    void erase_key(const std::string& key) const {
        check(store_->apply({{.key = key, .action = storage::action::erase, .may_repeat = true}}));
    }
    /// The key of a missing part, for each of these objects that has one. It downloads none.
    std::map<object, std::string> gaps_in(const std::vector<index_entry>& entries) const try {
        std::map<object, std::string> gaps;
        std::vector<std::pair<object, storage::write>> checks;
        const auto send = [&] {
            std::vector<storage::batch> batches;
            for (const auto& each : checks) batches.emplace_back(&each.second, 1);
            const auto results = store_->apply_each(batches);
            for (std::size_t i = 0; i < results.size(); ++i) {
                if (results[i].outcome == storage::outcome::conflict) continue;
                check(results[i]);
                gaps.emplace(checks[i].first, checks[i].second.key);
            }
            checks.clear();
        };
        for (const auto& [of, parts] : entries)
            for (std::uint64_t n = 0; n < parts && !gaps.contains(of); ++n) {
                checks.emplace_back(of, storage::write{.key = part(of, n),
                                                       .expect = storage::absent,
                                                       .action = storage::action::check});
                if (checks.size() == 128) send();
            }
        send();
        return gaps;
    } catch (const storage::store_error& refused) {
        if (refused.why != cause::denied) throw;
        return {}; // the rule of a guarded store need not allow checks
    }

    void upload(const object& of, const bytes& all) const {
        const auto size = std::clamp<std::size_t>(store_->capabilities().max_value, 1, max_part);
        const std::size_t parts = (all.size() + size - 1) / size;
        const bool is_new = create(begun(of), encoded(of, parts));
        for (std::size_t n = 0, at = 0; n < parts; ++n, at += size)
            create(part(of, n), text_of({&all[at], (std::min)(size, all.size() - at)}));
        create(done(of), encoded(of, parts));
        if (!is_new && !gaps_in({{of, parts}}).empty())
            throw std::runtime_error(done(of) + " is being erased by another");
    }
    bytes download(const object& of) const {
        const std::uint64_t parts = parts_in(done(of));
        if (parts == 0) lost(done(of), "missing");
        wire::writer all;
        for (std::uint64_t n = 0; n < parts; ++n) {
            const auto value = read(part(of, n), max_part);
            if (!value) lost(part(of, n), "missing");
            all.raw(std::as_bytes(std::span(*value)));
        }
        if (wire::content_digest(all.bytes()) != of.at.root)
            lost(key_of("parts/", of, "*"), "damaged");
        return all.take();
    }
    void remove(const object& of) const {
        const std::uint64_t parts = (std::max)(parts_in(begun(of)), parts_in(done(of)));
        erase_key(done(of));
        for (std::uint64_t n = 0; n < parts; ++n) erase_key(part(of, n));
        erase_key(begun(of));
    }
    void read_index(stream::archive_request& asked) const {
        std::map<object, unsigned> seen; // a bit for each entry: a scan may repeat a key
        std::vector<index_entry> finished;
        check(store_->for_each(prefix_ + "index/", [&](const storage::entry& each) {
            const auto entry = decoded(each.key, each.value);
            if (!entry) {
                asked.problem = each.key + " is damaged";
                return;
            }
            const bool is_done = each.key == done(entry->of);
            seen[entry->of] |= is_done ? 2U : 1U;
            // A named base counts also without its part, so that its checkpoints are not erased.
            if (is_done && entry->of.at.offset != 0) finished.push_back(*entry);
        }));
        for (const auto& [of, key] : gaps_in(finished)) {
            seen[of] = 0;
            if (read(done(of))) asked.problem = key + " is missing"; // else it has just been erased
        }
        for (const auto& [of, bits] : seen) asked.listed.emplace_back(of, bits == 3);
    }

    storage::key_value* store_;
    std::string prefix_;
};

} // namespace joinery::extras::detail
