// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../storage/any_backend.hpp"
#include "../datagram/layout.hpp"
#include "../stored/log.hpp"

#include <algorithm>
#include <array>
#include <charconv>
#include <cstddef>
#include <cstdint>
#include <exception>
#include <optional>
#include <stdexcept>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace joinery::gossip::detail::sets {

/// Calls f, and lets any failure of a backend, such as that of a key ring, be a store_failure.
template <class F>
auto as_store_call(F f) {
    try {
        return f();
    } catch (const storage::store_failure&) {
        throw;
    } catch (const std::runtime_error& other) {
        throw storage::store_failure(other.what());
    }
}

/// The backend of a set. A record is named by a random number, never by its document (rule S1).
class record_folder {
public:
    using act = storage::store_request::kind;

    /// Ends the name of the record that keeps what could not be read of another.
    static constexpr std::string_view torn_suffix = "-torn";

    explicit record_folder(storage::any_backend backend) : backend_(std::move(backend)) {
        if (!backend_.is_locked())
            throw storage::store_failure("a set of documents needs a store that locks");
    }

    static std::string name_of(std::uint64_t number) {
        std::array<char, digits> hex{};
        char* const end = std::to_chars(hex.data(), hex.data() + digits, number, 16).ptr;
        const std::string_view written(hex.data(), end);
        return "d" + std::string(digits - written.size(), '0').append(written);
    }
    /// Of a document's record or of its torn bytes; 0 for any other name.
    static std::uint64_t number_of(std::string_view name) {
        if (name.ends_with(torn_suffix)) name.remove_suffix(torn_suffix.size());
        if (name.size() != 1 + digits || name.front() != 'd') return 0;
        std::uint64_t number = 0;
        const char* const end = name.data() + name.size();
        return std::from_chars(name.data() + 1, end, number, 16).ptr == end ? number : 0;
    }

    std::vector<std::string> names() {
        std::vector<std::string> all = as_store_call([&] { return backend_.record_names(); });
        if (std::ranges::contains(all, storage::key_note_name)) throw no_codec();
        return all;
    }
    /// Throws store_failure if the record exists and its bytes cannot be had. With `is_durable`,
    /// its last write is known to have succeeded.
    std::optional<storage::stored_record> read(const std::string& name, bool is_durable = false) {
        std::optional<storage::stored_record> found = read_any_bytes(name, is_durable);
        if (found && storage::is_encoded(*found)) throw no_codec();
        return found;
    }
    bool has(std::uint64_t number) { return read_any_bytes(name_of(number)).has_value(); }
    void release(std::uint64_t number) { backend_.release(name_of(number)); }

    storage::store_result write(act what, std::string name, std::vector<std::byte> bytes) {
        const storage::store_request request{1, what, std::move(name), std::move(bytes)};
        return as_store_call([&] { return backend_.perform({&request, 1}).at(0); });
    }
    /// Keeps these bytes of a record, behind those of earlier damage.
    storage::store_result save_torn(const std::string& of_record, bytes_view bytes) {
        const std::string name = of_record + std::string(torn_suffix);
        std::vector<std::byte> all;
        if (const auto earlier = read_any_bytes(name)) all = document_log::whole_of(*earlier);
        all.insert(all.end(), bytes.begin(), bytes.end());
        return write(act::replace, name, std::move(all));
    }
    /// Removes a document's record with its torn bytes; false if that has failed.
    bool remove(std::uint64_t number) try {
        const std::string name = name_of(number);
        const std::array<storage::store_request, 2> both{
            {{1, act::erase, name, {}}, {2, act::erase, name + std::string(torn_suffix), {}}}};
        const std::vector<storage::store_result> results = backend_.perform(both);
        return results.at(0).ok() && results.at(1).ok();
    } catch (const std::exception&) {
        return false;
    }

private:
    static constexpr std::size_t digits = 16;

    static storage::store_failure no_codec() {
        return storage::store_failure("the set is encrypted or compressed, and this program has no "
                                      "codec (extras::encoded_backend)");
    }
    /// The copy of a damaged record may be encoded, even behind a codec.
    std::optional<storage::stored_record> read_any_bytes(const std::string& name,
                                                         bool is_durable = false) {
        auto found = as_store_call(
            [&] { return is_durable ? backend_.read_durable(name) : backend_.read_one(name); });
        backend_.release(name); // the first write after a read is no append
        if (found && !found->readable)
            throw storage::store_failure("the record " + name + " cannot be read");
        return found;
    }

    storage::any_backend backend_;
};

} // namespace joinery::gossip::detail::sets
