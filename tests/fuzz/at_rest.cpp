// SPDX-License-Identifier: Apache-2.0
// Any bytes as a file of keys, as an encoded value, and as an encoded record or its end.
#include <extras/detail/stores/record_frames.hpp>
#include <extras/sodium/sodium_keys.hpp>
#include <extras/zstd/zstd_compressor.hpp>

#include "target.hpp"

#include <cstdlib>
#include <optional>
#include <string>

namespace at_rest_target {

namespace {

namespace extras = joinery::extras;
namespace storage = joinery::storage;
using extras::detail::text_view;

std::optional<std::string> value_in(const extras::codec& how, const std::string& stored) {
    std::optional<std::string> found;
    fuzz::bounded(stored.size(), 260, "memory of a value", [&] {
        try {
            found = how.decode("name", stored);
        } catch (const storage::store_error&) {
            found.reset();
        }
    });
    return found;
}
std::optional<fuzz::bytes> record_in(const extras::codec& how, fuzz::bytes stored,
                                     fuzz::view more) {
    stored.insert(stored.end(), more.begin(), more.end());
    storage::stored_record record{"name", stored};
    try {
        extras::detail::record_frames().read(how, record);
    } catch (const storage::store_failure&) {
        return std::nullopt;
    }
    return record.bytes;
}

} // namespace

void run(const std::uint8_t* data, std::size_t size) {
    static const extras::codec packing{extras::zstd_compressor()};
    static const extras::codec sealing = [] {
        // NOLINTNEXTLINE(concurrency-mt-unsafe)
        ::setenv("JOINERY_FUZZ_KEYS", std::string(64, 'a').c_str(), 1);
        return extras::codec{packing.compressor,
                             extras::sodium_keys({.variable = "JOINERY_FUZZ_KEYS"})};
    }();
    const fuzz::view in = std::as_bytes(std::span(data, size));
    const std::string text(text_view(in));
    try {
        fuzz::require(!extras::detail::sodium_ring::parse(text, "").empty(), "a ring has a key");
    } catch (const storage::store_error& refused) {
        fuzz::require(std::string(refused.what()).size() < 100, "the text is not quoted");
    }
    value_in(packing, "\xf7JOINV1" + text);
    fuzz::require(!value_in(sealing, "\xf7JOINV1" + text), "a forged value opens");
    const auto marker = extras::detail::byte_view(storage::encoded_marker);
    fuzz::require(!record_in(sealing, {marker.begin(), marker.end()}, in), "a forged record opens");
    for (const extras::codec& how : {packing, sealing}) {
        fuzz::require(value_in(how, how.encode("name", text)) == text, "a value comes back");
        const auto found = record_in(how, extras::detail::record_frames().add(how, "name", in), in);
        fuzz::require(!found || text_view(*found) == text, "a foreign end adds to a record");
    }
}

const fuzz::target target("at_rest", run);

} // namespace at_rest_target
