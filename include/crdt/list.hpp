// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "detail/sequence/list_reading.hpp"
#include "detail/sequence/sequence.hpp"
#include "detail/value/checked.hpp"

#include <concepts>
#include <cstddef>
#include <initializer_list>
#include <span>
#include <string_view>
#include <tuple>
#include <utility>
#include <vector>

namespace joinery::crdt {

/// A change of a list at one place: so many elements are replaced by others.
template <class T>
struct list_splice {
    std::size_t offset = 0;
    std::size_t erased = 0;
    std::vector<T> inserted;
};

/// The elements of a list, to be read; what stands for a list in a map of lists.
template <element T>
class list_content : public detail::sequence_store<detail::list_items<T>>,
                     public detail::list_reading<list_content<T>, T> {
public:
    const list_content& content() const { return *this; }
    using detail::list_reading<list_content, T>::for_each;
    using detail::sequence_store<detail::list_items<T>>::for_each;
};

/// List that many edit at the same time; what one inserts in one place stays together.
///
/// State      dot -> place and element for what is not erased, and the context of all dots seen.
/// Join       as for every causal type; of two contents under one dot the greater wins, and the dot
///            is reported.
/// Value      the elements by their places.
/// Invariant  a place never changes and refers to no other element, so deltas come in any order. An
///            element is changed or moved by taking it out and inserting it: done by two at the
///            same time, it is there twice.
/// Cost       insert, erase, operator[] and merge of a delta O(log n); encode and decode O(n).
/// Source     as text.
template <class T>
class list : public detail::sequence<list<T>, list_content<detail::checked<T>>>,
             public detail::list_reading<list<T>, T> {
    using core = detail::sequence<list<T>, list_content<T>>;
    using items = detail::list_items<T>;

public:
    static constexpr std::string_view schema_name = "sequence";
    using schema_parameters = std::tuple<T>;

    /// Puts an element behind as many as `at` says; returns the delta. Throws out_of_range,
    /// counter_exhausted, no_place_left.
    list insert(replica_id self, std::size_t at, const T& value) {
        return insert_all(self, at, std::span<const T>(&value, 1));
    }
    /// The same with several.
    list insert(replica_id self, std::size_t at, std::initializer_list<T> values) {
        return insert_all(self, at, values);
    }
    list insert(replica_id self, std::size_t at, const std::vector<T>& values) {
        return insert_all(self, at, values);
    }
    list push_back(replica_id self, const T& value) { return insert(self, this->size(), value); }
    list push_front(replica_id self, const T& value) { return insert(self, 0, value); }

    using core::erase;
    /// Takes out n elements behind as many as `at` says. Throws out_of_range.
    list erase(replica_id self, std::size_t at, std::size_t n = 1) {
        return core::erase_at(self, at, n);
    }

    using core::merge;
    /// merge(delta), and then calls f(list_splice) for each change of the list, in order: each
    /// offset holds once the splices before are done.
    template <std::invocable<const list_splice<T>&> F>
    bool merge(const list& delta, F f) {
        return core::merge_with_changes(delta, [&](const auto& each) {
            list_splice<T> made{each.offset, each.erased, {}};
            for (const auto& slot : each.inserted) made.inserted.push_back(detail::value_of(*slot));
            f(std::as_const(made));
        });
    }

    const list_content<T>& content() const { return core::live(); }

private:
    template <class Values>
    list insert_all(replica_id self, std::size_t at, const Values& values) {
        typename items::column made;
        made.reserve(values.size());
        for (const T& each : values) made.push_back({typename items::stored(each)});
        return core::insert_at(self, at, made, made.size());
    }
};

} // namespace joinery::crdt
