// SPDX-License-Identifier: Apache-2.0
// An object of a job's archive, with any bytes in one of its keys: the first byte says in which.
#include <extras/detail/stores/archive_objects.hpp>
#include <testing/memory_store.hpp>

#include "target.hpp"

#include <string>
#include <vector>

namespace job_archive_target {

void run(const std::uint8_t* data, std::size_t size) {
    using namespace joinery;
    using enum stream::archive_request::kind;
    if (size == 0) return;
    testing::memory_store store;
    const std::vector bytes(3, std::byte{'a'});
    const stream::archive_object object{0, {}, {1, wire::content_digest(bytes)}};
    const auto answer_to = [&](stream::archive_request asked) {
        extras::detail::archive_objects(store, "job").perform(asked);
        return asked;
    };
    answer_to({put, object, bytes});
    const auto entries = store.scan("").entries;
    const storage::entry& changed = entries[data[0] % entries.size()];
    const std::string value(reinterpret_cast<const char*>(data) + 1, size - 1);
    store.put(changed.key, value);

    const auto listing = answer_to({});
    fuzz::require(listing.listed.size() == 1 && listing.listed[0].first == object, "one object");
    fuzz::require(listing.listed[0].second || !listing.problem.empty(), "damage is reported");
    const auto got = answer_to({get, object});
    fuzz::require(got.is_done ? got.bytes == bytes : got.is_lost, "the bytes, or a loss");
    answer_to({put, object, bytes});
    fuzz::require(store.get(changed.key).value == value, "nothing is overwritten");
}

const fuzz::target target("job_archive", run);

} // namespace job_archive_target
