// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../containers/column.hpp"
#include "../causal/dot_columns.hpp"
#include "element_body.hpp"
#include "few_elements.hpp"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <span>
#include <utility>

namespace joinery::crdt::detail {

/// The wire form of elements by dot, chunk by chunk: the bytes of dot_columns, with bitmaps, and of
/// payload_column, but copied as blocks.
template <class T>
class element_codec {
public:
    using body = element_body<T>;
    using chunk = element_chunk<T>;
    using chunk_list = containers::column<chunk>;

    /// Whether elements have their full width, side by side.
    static constexpr bool block = wire::detail::column_type<T>;

    static void write(wire::writer& w, const body& all) {
        if (all.is_sparse()) return write_by_dot(w, all);
        const chunk_directory& chunks = all.directory();
        std::size_t replicas = 0;
        for (auto at = chunks.begin(); at != chunks.end(); pass_replica(at)) ++replicas;
        w.varint(replicas);
        for (auto at = chunks.begin(), ahead = at; at != chunks.end();) {
            w.fixed64(at->first.replica.value);
            w.varint(pass_replica(ahead));
            for (std::uint64_t floor = 0; at != ahead; ++at) {
                w.varint(at->first.counter - floor);
                write_dots(w, all.chunk_of(*at));
                floor = at->first.counter + 1;
            }
        }
        if constexpr (block) w.reserve(all.dot_count() * sizeof(T));
        for (const auto& named : chunks) write_items(w, all.chunk_of(named).items);
    }

    /// The same of so few that no chunk has a bitmap.
    static void write(wire::writer& w, std::span<const lone_element<T>> rows) {
        const auto number = [](const lone_element<T>& row) {
            return chunk_bits::number_of(row.first.counter);
        };
        if (rows.size() == 1) return write_one(w, rows[0]);
        std::size_t replicas = 0;
        for (std::size_t i = 0; i < rows.size(); ++i)
            replicas += i == 0 || rows[i].first.replica != rows[i - 1].first.replica;
        w.varint(replicas);
        for (std::size_t i = 0, end = 0; i < rows.size();) {
            const auto id = rows[i].first.replica;
            std::size_t chunks = 0;
            for (; end < rows.size() && rows[end].first.replica == id; ++end)
                chunks += end == i || number(rows[end]) != number(rows[end - 1]);
            w.fixed64(id.value);
            w.varint(chunks);
            for (std::uint64_t floor = 0; i < end;) {
                const auto here = number(rows[i]);
                std::size_t behind = i;
                while (behind < end && number(rows[behind]) == here) ++behind;
                w.varint(here - floor);
                w.varint(behind - i);
                for (unsigned from = 0; i < behind; ++i) {
                    const auto offset = chunk_bits::offset_of(rows[i].first.counter);
                    w.varint(offset - from);
                    from = offset + 1;
                }
                floor = here + 1;
            }
        }
        for (const auto& row : rows) write_item(w, row.value());
    }

    /// The chunks in order; none on failure, and none if there are so few that `few`, which is
    /// empty, has them all.
    static chunk_list read(wire::reader& r, const causal_context& seen, few_elements<T>& few) {
        chunk_list chunks;
        std::size_t total = 0;
        const auto replicas = r.count(11, 0);
        r.take_memory(replicas != 0 ? sizeof(body) + wire::detail::block_memory : 0);
        replica_id previous;
        for (std::size_t n = 0; n < replicas && r.ok(); ++n) {
            replica_id id;
            id.read(r);
            if (n != 0 && id <= previous) r.fail(wire::errc::non_canonical);
            previous = id;
            read_run(r, id, chunks, total);
        }
        for (const auto& c : chunks)
            if (!(c.alive - bits_in(c.replica, c.number, seen)).none())
                r.fail(wire::errc::bad_value);
        const bool is_few = total <= few_elements<T>::most;
        if (is_few)
            read_few(r, chunks, total, few);
        else
            read_items(r, chunks, total);
        if (!r.ok() || is_few) chunks.clear();
        return chunks;
    }

private:
    static constexpr unsigned bitmap_from = 32;
    /// Of a chunk, with what refers to it and the size of what it holds.
    static constexpr std::size_t chunk_memory =
        3 * sizeof(chunk) + 3 * sizeof(chunk_directory::value_type) + wire::detail::block_memory;

    /// The usual delta: one replica, with one chunk, with one dot.
    static void write_one(wire::writer& w, const lone_element<T>& only) {
        w.u8(1);
        w.fixed64(only.first.replica.value);
        w.u8(1);
        w.varint(chunk_bits::number_of(only.first.counter));
        w.u8(1);
        w.varint(chunk_bits::offset_of(only.first.counter));
        write_item(w, only.value());
    }
    static void write_by_dot(wire::writer& w, const body& all) {
        containers::column<dot> dots;
        containers::column<const T*> values;
        all.for_each([&](const dot& d, const T& value) {
            dots.push_back(d);
            values.push_back(&value);
        });
        dot_columns::write(w, {dots.data(), dots.size()}, true);
        for (const T* value : values) write_item(w, *value);
    }

    /// Moves behind the chunks of one replica, and returns how many there are.
    static std::size_t pass_replica(chunk_directory::const_iterator& at) {
        const replica_id replica = at->first.replica;
        std::size_t n = 0;
        for (; at != chunk_directory::const_iterator() && at->first.replica == replica; ++at) ++n;
        return n;
    }

    static void write_dots(wire::writer& w, const chunk& c) {
        w.varint(c.items.size());
        if (c.items.size() >= bitmap_from) {
            for (const auto word : c.alive.words()) w.fixed64(word);
            return;
        }
        unsigned floor = 0;
        c.alive.for_each([&](unsigned offset) {
            w.varint(offset - floor);
            floor = offset + 1;
        });
    }
    static void write_item(wire::writer& w, const T& value) {
        if constexpr (block)
            w.array(std::span<const T>(&value, 1));
        else
            wire::put(w, value);
    }
    static void write_items(wire::writer& w, const typename chunk::column& items) {
        if constexpr (block)
            w.array(std::span<const T>(items));
        else
            for (std::size_t i = 0; i < items.size(); ++i) wire::put(w, items[i]);
    }

    static void read_run(wire::reader& r, replica_id id, chunk_list& chunks, std::size_t& total) {
        constexpr auto last = max_count >> chunk_bits::shift;
        const auto n = r.count(3, chunk_memory);
        if (n == 0) r.fail(wire::errc::non_canonical);
        std::uint64_t floor = 0;
        for (std::size_t i = 0; i < n && r.ok(); ++i) {
            const auto skip = r.varint();
            const auto count = r.varint();
            if (skip > last - (std::min)(floor, last) || count == 0 || count > chunk_bits::size)
                return r.fail(wire::errc::bad_value);
            // A bit must not cost more memory than the elements that follow have bytes.
            if (count > r.left() - (std::min)(r.left(), total))
                return r.fail(wire::errc::truncated);
            total += count;
            if (!r.take_items(static_cast<std::size_t>(count), sizeof(T))) return;
            wire::detail::make_room(chunks, chunks.size() + (std::max)(n - i, chunks.size()));
            auto& c = chunks.emplace_back();
            c.replica = id;
            c.number = floor + skip;
            c.summed = false;
            if (count < bitmap_from)
                read_list(r, static_cast<unsigned>(count), c.alive);
            else
                read_bitmap(r, static_cast<unsigned>(count), c.alive);
            floor = c.number + 1;
        }
    }
    static void read_list(wire::reader& r, unsigned count, chunk_bits& alive) {
        std::uint64_t floor = 0;
        for (unsigned i = 0; i < count && r.ok(); ++i) {
            const auto skip = r.varint();
            if (floor >= chunk_bits::size || skip >= chunk_bits::size - floor)
                return r.fail(wire::errc::bad_value);
            alive.set(static_cast<unsigned>(floor + skip));
            floor += skip + 1;
        }
    }
    static void read_bitmap(wire::reader& r, unsigned count, chunk_bits& alive) {
        for (unsigned w = 0; w < chunk_bits::word_count; ++w) alive.word(w) = r.fixed64();
        if (alive.count() != count) r.fail(wire::errc::non_canonical);
    }

    static void read_few(wire::reader& r, const chunk_list& chunks, std::size_t total,
                         few_elements<T>& few) {
        if (total > r.left() / (block ? sizeof(T) : 1)) r.fail(wire::errc::truncated);
        if (!r.ok()) return;
        few.reserve(total);
        for (const auto& c : chunks)
            c.alive.for_each([&](unsigned offset) {
                if (!r.ok()) return;
                T value{};
                if constexpr (block)
                    r.array(std::span<T>(&value, 1));
                else
                    wire::get(r, value);
                few.append().emplace(c.dot_at(offset), std::move(value), true);
            });
        if (!r.ok()) few = {};
    }
    static void read_items(wire::reader& r, chunk_list& chunks, std::size_t total) {
        if constexpr (block)
            if (total > r.left() / sizeof(T)) r.fail(wire::errc::truncated);
        for (std::size_t i = 0; i < chunks.size() && r.ok(); ++i) {
            auto& items = chunks[i].items;
            const unsigned count = chunks[i].alive.count();
            if constexpr (block) {
                items.resize(count);
                r.array(std::span<T>(items));
            } else {
                if (count > r.left()) return r.fail(wire::errc::truncated);
                items.reserve(count);
                for (unsigned n = 0; n < count && r.ok(); ++n) {
                    T value{};
                    wire::get(r, value);
                    items.push_back(std::move(value));
                }
            }
        }
    }
};

} // namespace joinery::crdt::detail
