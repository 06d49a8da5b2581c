// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "value_codec.hpp"

#include <algorithm>
#include <concepts>
#include <cstddef>
#include <span>
#include <string>
#include <tuple>
#include <type_traits>
#include <variant>

namespace joinery::stream::detail::keyed {

/// Estimates the heap memory that values own. It looks into standard types and reflected structs.
/// A CRDT counts as what its decoder says that it takes, and any other type as its encoding.
class value_memory {
public:
    struct estimate {
        std::size_t bytes = 0;
        std::size_t steps = 0; ///< the work of measuring, in elements visited
    };

    template <class Value>
    estimate measure(const Value& value) {
        total_ = {};
        add(value);
        return total_;
    }
    /// Forgets what it has learnt about CRDTs.
    void reset() { sample_ = {}; }

private:
    /// Encoding takes about as long as a step for so many bytes, and so many steps to begin.
    static constexpr std::size_t bytes_per_step = 16, steps_per_encoding = 16;
    /// Decoding is slow, so only one in so many bytes of CRDTs is decoded.
    static constexpr std::size_t sampling_period = 16;
    /// For each element of a set. Its decoder does not count an index that the first use builds.
    static constexpr std::size_t index_bytes = 32;

    /// A node of a tree has three links and a colour, and an allocation a header and padding.
    template <class Element>
    static constexpr std::size_t node_bytes = (5 * sizeof(void*) + sizeof(Element) + 15) / 16 * 16;

    template <class T>
    void add(const T& value) {
        namespace traits = wire::detail;
        if constexpr (std::is_trivially_copyable_v<T>) {
            return;
        } else if constexpr (std::same_as<T, wire::unknown_members>) {
            value.for_each([&](auto, std::span<const std::byte> field) {
                total_.bytes += field.size();
                ++total_.steps;
            });
        } else if constexpr (traits::is_string<T>) {
            if (value.size() > std::string().capacity()) total_.bytes += value.size();
        } else if constexpr (traits::is_vector<T>) {
            total_.bytes += value.size() * sizeof(typename T::value_type);
            add_elements(value);
        } else if constexpr (traits::is_set<T> || traits::is_map<T>) {
            total_.bytes += value.size() * node_bytes<typename T::value_type>;
            add_elements(value);
        } else if constexpr (traits::is_array<T>) {
            add_elements(value);
        } else if constexpr (traits::is_tuple<T>) {
            std::apply([&](const auto&... part) { (this->add(part), ...); }, value);
        } else if constexpr (traits::is_optional<T>) {
            if (value) add(*value);
        } else if constexpr (traits::is_variant<T>) {
            if (!value.valueless_by_exception())
                std::visit([&](const auto& held) { this->add(held); }, value);
        } else if constexpr (traits::field_coded<T>) {
            wire::for_each_field<T>(
                [&]<class Field>(Field) { this->add_field(Field::get(value)); });
        } else {
            add_opaque(value);
        }
    }
    template <class Value>
    void add(const with_deadline<Value>& entry) {
        add(entry.value);
    }
    /// A field that is zero is never encoded, so its codec need not cope with it.
    template <class T>
    void add_field(const T& field) {
        if constexpr (!std::is_trivially_copyable_v<T> && !wire::detail::field_coded<T>)
            if (wire::detail::is_zero(field)) return;
        add(field);
    }
    template <class Container>
    void add_elements(const Container& elements) {
        // Unlike a copy, the destructor of a pair of numbers is trivial.
        if constexpr (!std::is_trivially_destructible_v<typename Container::value_type>) {
            total_.steps += elements.size();
            for (const auto& each : elements) add(each);
        }
    }
    template <class T>
    void add_opaque(const T& value) {
        wire::writer counter = wire::writer::counting();
        wire::put(counter, value);
        std::size_t bytes = counter.size();
        total_.steps += steps_per_encoding + bytes / bytes_per_step;
        if constexpr (wire::native<T> && std::default_initializable<T> &&
                      requires(T& crdt) { crdt.merge(value); }) {
            if (sample_.seen_bytes >= sampling_period * sample_.encoded_bytes) add_sample(value);
            sample_.seen_bytes += bytes;
            const double decoded_bytes = static_cast<double>(bytes) * sample_.expansion();
            if constexpr (requires { value.elements(), value.size(); })
                bytes += value.size() * index_bytes;
            bytes = (std::max)(bytes, static_cast<std::size_t>(decoded_bytes));
        }
        total_.bytes += bytes;
    }
    template <class Crdt>
    void add_sample(const Crdt& value) {
        wire::writer encoded;
        value.write(encoded);
        wire::detail::stored_reader reader(encoded.bytes(), value_limits);
        const std::size_t before = reader.memory_left();
        Crdt decoded{};
        decoded.read(reader);
        sample_.encoded_bytes += encoded.size();
        sample_.memory += before - reader.memory_left();
    }

    struct crdt_sample {
        std::size_t seen_bytes = 0;                ///< of all CRDTs that were measured
        std::size_t encoded_bytes = 0, memory = 0; ///< of those that were also decoded

        double expansion() const {
            if (memory <= encoded_bytes) return 1;
            return static_cast<double>(memory) / static_cast<double>(encoded_bytes + 1);
        }
    };

    estimate total_;
    crdt_sample sample_;
};

} // namespace joinery::stream::detail::keyed
