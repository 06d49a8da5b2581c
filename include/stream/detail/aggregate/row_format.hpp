// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../wire/codec.hpp"
#include "../../../wire/detail/shared/schema_hash.hpp"
#include "../../window_options.hpp"
#include "../epoch/own_limits.hpp"
#include "keys.hpp"

#include <algorithm>
#include <cstdint>
#include <exception>
#include <new>
#include <span>
#include <vector>

namespace joinery::stream::detail {

enum class rows_kind : std::uint8_t { image = 1, increment = 2, pane = 3 };

/// The bytes of rows. A head says whose they are and which fields they have; a row may have more
/// fields than its bytes, so a later version of a job can add some.
template <class Key, class Row>
class row_format {
public:
    static void write_head(wire::writer& w, rows_kind kind, const window_options& windows) {
        w.u8(static_cast<std::uint8_t>(kind));
        w.fixed64(fingerprint(windows));
        w.varint(wire::fields_of<Row>::size);
        wire::for_each_field<Row>([&]<class F>(F) { w.fixed64(id_of<F>()); });
    }
    static void write_row(wire::writer& w, const Row& row) {
        wire::for_each_field<Row>([&]<class F>(F) { F::get(row).write(w); });
    }

    /// Reads the head, then calls read_body(r, format). Returns whether all was right.
    template <class ReadBody>
    static bool read(std::span<const std::byte> bytes, rows_kind kind,
                     const window_options& windows, ReadBody read_body) {
        wire::detail::stored_reader r(bytes, limits_for(bytes));
        try {
            const row_format format(r, kind, windows);
            read_body(r, format);
        } catch (const std::bad_alloc&) {
            throw;
        } catch (const std::exception&) { // a payload's own cereal function
            return false;
        }
        return r.ok() && r.left() == 0;
    }
    /// Precondition: the row is empty.
    void read_row(wire::reader& r, Row& row) const {
        if (is_own_)
            wire::for_each_field<Row>([&]<class F>(F) { F::get(row).read(r); });
        else
            for (const field_reader read_field : readers_) read_field(r, row);
    }

private:
    using field_reader = void (*)(wire::reader&, Row&);

    row_format(wire::reader& r, rows_kind kind, const window_options& windows) {
        if (r.u8() != static_cast<std::uint8_t>(kind) || r.fixed64() != fingerprint(windows))
            r.fail(wire::errc::wrong_type);
        std::vector<std::uint64_t> seen;
        for (auto n = r.count(8); n != 0 && r.ok(); --n) {
            const std::uint64_t id = r.fixed64();
            wire::for_each_field<Row>([&]<class F>(F) {
                if (id == id_of<F>())
                    readers_.push_back([](wire::reader& in, Row& row) { F::get(row).read(in); });
            });
            if (readers_.size() == seen.size() || std::ranges::count(seen, id) != 0)
                r.fail(wire::errc::unknown_field);
            seen.push_back(id);
        }
        std::vector<std::uint64_t> own;
        wire::for_each_field<Row>([&]<class F>(F) { own.push_back(id_of<F>()); });
        is_own_ = seen == own;
    }

    static std::uint64_t fingerprint(const window_options& windows) {
        std::uint64_t hash = wire::mix(wire::schema_hash<Key>, windows.shards);
        for (const auto length : {windows.size, windows.pane()})
            hash = wire::mix(hash, static_cast<std::uint64_t>(length.count()));
        return hash;
    }
    template <class F>
    static constexpr std::uint64_t id_of() {
        return wire::mix(F::id, wire::schema_hash<typename F::template type<Row>>);
    }

    std::vector<field_reader> readers_; ///< in the order of the bytes
    bool is_own_ = false;               ///< they are all fields, in the order of the row
};

} // namespace joinery::stream::detail
