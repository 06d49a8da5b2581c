// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../wire/detail/shared/name_of.hpp"
#include "../../../wire/json.hpp"
#include "../../../wire/text.hpp"
#include "../../anchor.hpp"
#include "../../entries.hpp"
#include "../../replica_id.hpp"
#include "json_refusal.hpp"

#include <algorithm>
#include <charconv>
#include <concepts>
#include <cstddef>
#include <cstdint>
#include <limits>
#include <locale>
#include <map>
#include <ranges>
#include <sstream>
#include <stdexcept>
#include <string>
#include <string_view>
#include <system_error>
#include <tuple>
#include <type_traits>
#include <utility>
#include <vector>

namespace joinery::crdt::detail {

/// What can be the name of a member in JSON.
template <class K>
concept json_key =
    wire::detail::is_string<K> || (wire::detail::integer<K> && !std::same_as<K, bool>);

/// Makes values and states of parsed JSON, whose numbers are strings. What no JSON says does not
/// compile, or unless Strict throws a std::logic_error.
template <bool Strict = true>
class json_reader {
public:
    using json = rapidjson::Value;

    explicit json_reader(stamp_t stamp) : stamp_(stamp) {}

    /// Writes into a lattice what `from` shows. change(writer, f) calls f(lattice, self), exactly
    /// one mutator call that returns its delta; other writers than 0 are concurrent with that.
    template <class L, class Change>
    void fill(const json& from, Change change) const {
        if constexpr (requires {
                          typename L::row_type;
                          typename L::key_type;
                      })
            fill_rows<L>(from, change);
        else if constexpr (wire::reflected<L>)
            fill_struct<L>(from, change);
        else if constexpr (requires(const L& x, typename L::parent_type parent) { x.gap(parent); })
            fill_ordered_tree<L>(from, change);
        else if constexpr (requires { typename L::parent_type; })
            fill_tree<L>(from, change);
        else if constexpr (requires(const L& x) { shown_spans(x); })
            fill_rich_text<L>(from, change);
        else if constexpr (requires(const L& x) { x.anchor(0); })
            fill_sequence<L>(from, change);
        else if constexpr (requires(L& x, replica_id id) { x.enable(id); })
            fill_flag<L>(from, change);
        else if constexpr (
            requires(L& x, replica_id id) {
                x.increment(id, 1);
                x.value();
            } && !requires(const L& x) { x.rights(replica_id{}, x); })
            fill_counter<L>(from, change);
        else if constexpr (requires(const L& x) { x.elements(); })
            fill_set<L>(from, change);
        else if constexpr (requires(const L& x) { std::ranges::begin(x)->second; })
            fill_map<L>(from, change);
        else if constexpr (requires { typename L::schema_parameters; })
            fill_register<L>(from, change);
        else
            refuse_type<L>();
    }

private:
    template <class L>
    [[noreturn]] static void refuse_type() {
        static_assert(!Strict || std::same_as<L, void>, "no JSON says all that this type holds");
        throw std::logic_error("no JSON says all that a value of this type holds");
    }
    [[noreturn]] static void refuse() { throw wire::decode_error({wire::errc::bad_value, 0}); }
    static void expect(bool fine) {
        if (!fine) refuse();
    }
    static std::string_view text_of(const json& from) {
        expect(from.IsString());
        const std::string_view whole(from.GetString(), from.GetStringLength());
        // The parser lets half of a surrogate pair through.
        expect(wire::valid_length(whole) == whole.size());
        return whole;
    }

    /// Calls f(field, its JSON) for the members of an object, each of which is a field of S.
    template <class S, class F>
    static void for_each_member(const json& from, F f) {
        expect(from.IsObject());
        std::size_t known = 0;
        wire::for_each_field<S>([&]<class Field>(Field field) {
            const auto at = from.FindMember(Field::name());
            if (at == from.MemberEnd()) return;
            ++known;
            try {
                f(field, at->value);
            } catch (const json_refusal& wrong) {
                if (!wrong.field().empty()) throw;
                throw json_refusal(wrong.what(), Field::name());
            } catch (const wire::decode_error& wrong) {
                if (!wrong.field().empty()) throw;
                throw wire::decode_error({wrong.code(), 0, Field::name()});
            }
        });
        if (known != from.MemberCount()) throw wire::decode_error({wire::errc::unknown_field, 0});
    }

    template <class L, class Change>
    void fill_struct(const json& from, Change change) const {
        for_each_member<L>(from, [&]<class Field>(Field, const json& value) {
            fill<typename Field::template type<L>>(value, [&](std::size_t writer, auto f) {
                change(writer, [&](L& whole, replica_id self) {
                    L delta{};
                    Field::get(delta) = f(Field::get(whole), self);
                    return delta;
                });
            });
        });
    }
    template <class L, class Change>
    void fill_flag(const json& from, Change change) const {
        expect(from.IsBool());
        if (from.GetBool()) change(0, [](L& flag, replica_id self) { return flag.enable(self); });
    }
    template <class L, class Change>
    void fill_counter(const json& from, Change change) const {
        const auto amount = get<std::int64_t>(from);
        if constexpr (requires(L& x, replica_id id) { x.decrement(id, 1); }) {
            if (amount < 0) {
                expect(amount != (std::numeric_limits<std::int64_t>::min)());
                return change(0, [&](L& n, replica_id self) { return n.decrement(self, -amount); });
            }
        }
        expect(amount >= 0);
        change(0, [&](L& n, replica_id self) { return n.increment(self, amount); });
    }
    template <class L, class Change>
    void fill_set(const json& from, Change change) const {
        using item = std::remove_cvref_t<decltype(*std::ranges::begin(std::declval<const L&>()))>;
        expect(from.IsArray());
        for (const auto& each : from.GetArray())
            change(0, [&](L& set, replica_id self) { return set.add(self, get<item>(each)); });
    }
    template <class T, class Plain = std::remove_cvref_t<T>>
    using owned = std::conditional_t<std::is_same_v<Plain, std::string_view>, std::string, Plain>;
    template <class L, class Change>
    void fill_map(const json& from, Change change) const {
        using key = owned<decltype(std::ranges::begin(std::declval<const L&>())->first)>;
        const auto entry = [&](const key& k, const json& value) {
            if constexpr (requires(L& x) {
                              x.max_stamp();
                              x.writer(k);
                          }) {
                using item = owned<decltype(std::ranges::begin(std::declval<const L&>())->second)>;
                change(0, [&](L& map, replica_id self) {
                    return map.put(self, stamp_, k, get<item>(value));
                });
            } else {
                using below = typename std::tuple_element<1, typename L::schema_parameters>::type;
                fill<below>(value, [&](std::size_t writer, auto f) {
                    change(writer, [&](L& map, replica_id self) { return map.update(self, k, f); });
                });
            }
        };
        for_each_entry<key>(from, entry);
    }
    template <class L, class Change>
    void fill_rows(const json& from, Change change) const {
        using key = typename L::key_type;
        using row = typename L::row_type;
        for_each_entry<key>(from, [&](const key& k, const json& cells) {
            change(0, [&](L& map, replica_id self) { return map.add(self, k); });
            for_each_member<row>(cells, [&]<class Field>(Field, const json& value) {
                fill<typename Field::template type<row>>(value, [&](std::size_t writer, auto f) {
                    change(writer, [&](L& map, replica_id self) {
                        return map.update(self, k, Field{}, f);
                    });
                });
            });
        });
    }
    /// A node that the top does not lead to hangs on no node, or in a ring.
    template <class L, class Change>
    void fill_tree(const json& from, Change change) const {
        using parent = typename L::parent_type;
        using node = typename parent::value_type;
        std::map<node, parent> parents;
        for_each_entry<node>(from, [&](const node& each, const json& above) {
            parents.emplace(each, get<parent>(above));
        });
        std::map<parent, std::vector<node>> below;
        for (const auto& [each, above] : parents) below[above].push_back(each);
        std::vector<parent> placed(1);
        for (std::size_t i = 0; i < placed.size(); ++i)
            for (const node& each : below[placed[i]]) placed.emplace_back(each);
        expect(placed.size() == parents.size() + 1);
        const auto put = [&](stamp_t stamp, const node& each, const parent& to) {
            change(0, [&](L& all, replica_id id) { return all.move(id, stamp, each, to); });
        };
        for (const auto& entry : parents) put(stamp_, entry.first, parent());
        // The deepest first: its parent is still at the top, so no move has a long way to check.
        for (; placed.size() > 1; placed.pop_back())
            put(stamp_ + 1, *placed.back(), parents.at(*placed.back()));
    }
    /// A list of [node, parent], in which a parent comes before its children.
    template <class L, class Change>
    void fill_ordered_tree(const json& from, Change change) const {
        using parent = typename L::parent_type;
        expect(from.IsArray());
        for (rapidjson::SizeType i = 0; i < from.Size(); ++i) {
            const auto item = get<std::pair<typename parent::value_type, parent>>(from[i]);
            const auto refusal = [&](const char* reason) {
                return json_refusal("the tree's item at index " + std::to_string(i) + reason);
            };
            change(0, [&](L& tree, replica_id self) {
                if (tree.contains(item.first)) throw refusal(" repeats a node");
                if (item.second && !tree.contains(*item.second))
                    throw refusal(" has a parent that is not listed before it");
                return tree.insert(self, item.first, tree.gap(item.second));
            });
        }
    }
    template <class L, class Change>
    void fill_sequence(const json& from, Change change) const {
        if constexpr (requires(const L& x) { x[0]; }) {
            using item = std::tuple_element_t<0, typename L::schema_parameters>;
            for (const item& each : get<std::vector<item>>(from))
                change(0, [&](L& all, replica_id self) { return all.push_back(self, each); });
        } else {
            change(0, [&](L& all, replica_id self) { return all.assign(self, text_of(from)); });
        }
    }
    template <class L, class Change>
    void fill_rich_text(const json& from, Change change) const {
        using span = typename decltype(shown_spans(std::declval<const L&>()))::value_type;
        const auto spans = from.IsString() ? std::vector<span>{{std::string(text_of(from)), {}, {}}}
                                           : get<std::vector<span>>(from);
        for (const span& each : spans) {
            if (each.marks.contains("")) throw json_refusal("a span has a mark without a name");
            for (const std::string& name : each.stays)
                if (!each.marks.contains(name))
                    throw json_refusal("a span has a name in \"stays\" that is none of its marks");
        }
        for_edits_to_write(spans, [&](auto edit) { change(0, edit); });
    }
    /// Calls entry(key, its JSON) for the entries of a map, in the order of the text.
    template <class Key, class F>
    static void for_each_entry(const json& from, F entry) {
        std::vector<decltype(identity_of<Key>(from))> keys;
        for_each_pair<Key>(
            from, [&](const json& key, const json&) { keys.push_back(identity_of<Key>(key)); });
        if (!std::ranges::is_sorted(keys)) std::ranges::sort(keys);
        expect(std::ranges::adjacent_find(keys) == keys.end());
        for_each_pair<Key>(
            from, [&](const json& key, const json& value) { entry(get<Key>(key), value); });
    }
    /// Calls f(JSON of the key, JSON of the value).
    template <class Key, class F>
    static void for_each_pair(const json& from, F f) {
        if constexpr (json_key<Key>) {
            expect(from.IsObject());
            for (const auto& each : from.GetObject()) f(each.name, each.value);
        } else {
            expect(from.IsArray());
            for (const auto& each : from.GetArray()) {
                expect(each.IsArray() && each.Size() == 2);
                f(each[0], each[1]);
            }
        }
    }
    /// What two keys have in common if they have the same encoding.
    template <class Key>
    static auto identity_of(const json& key) {
        if constexpr (wire::detail::is_string<Key>)
            return text_of(key);
        else if constexpr (json_key<Key>)
            return get<Key>(key);
        else
            return wire::encode_nested(get<Key>(key));
    }
    template <class L, class Change>
    void fill_register(const json& from, Change change) const {
        using item = typename std::tuple_element<0, typename L::schema_parameters>::type;
        if constexpr (requires(L& x, item v) { x.assign(replica_id{}, stamp_t{}, v); }) {
            if (!from.IsNull())
                change(0,
                       [&](L& x, replica_id id) { return x.assign(id, stamp_, get<item>(from)); });
        } else if constexpr (!requires(L& x, item v) { x.assign(replica_id{}, v); }) {
            refuse_type<L>();
        } else if constexpr (requires(const L& x) { x.context(); }) {
            expect(from.IsArray());
            for (rapidjson::SizeType i = 0; i < from.Size(); ++i) // concurrent: each has a writer
                change(i, [&](L& x, replica_id id) { return x.assign(id, get<item>(from[i])); });
        } else if (!from.IsNull()) {
            change(0, [&](L& x, replica_id id) { return x.assign(id, get<item>(from)); });
        }
    }

    /// A plain value.
    template <class T>
    static T get(const json& from) {
        using namespace wire::detail;
        T value{};
        if constexpr (std::same_as<T, bool>) {
            expect(from.IsBool());
            value = from.GetBool();
        } else if constexpr (std::is_arithmetic_v<T>) {
            value = number<T>(text_of(from));
        } else if constexpr (std::is_enum_v<T>) {
            value = enumerator<T>(text_of(from), from);
        } else if constexpr (is_string<T>) {
            value = T(text_of(from));
        } else if constexpr (is_optional<T>) {
            if (!from.IsNull()) value = get<typename T::value_type>(from);
        } else if constexpr (is_vector<T> || is_set<T>) {
            expect(from.IsArray());
            for (const auto& each : from.GetArray())
                value.insert(value.end(), get<typename T::value_type>(each));
        } else if constexpr (wire::reflected<T>) {
            for_each_member<T>(from, [&]<class Field>(Field, const json& each) {
                Field::get(value) = get<typename Field::template type<T>>(each);
            });
        } else if constexpr (is_map<T>) {
            for_each_entry<typename T::key_type>(from, [&](const auto& key, const json& each) {
                value.emplace(key, get<typename T::mapped_type>(each));
            });
        } else if constexpr (std::same_as<T, replica_id>) {
            value = {number<std::uint64_t>(text_of(from), 16)};
        } else if constexpr (std::same_as<T, dot>) {
            const auto both = text_of(from);
            expect(both.find(':') == 16);
            value = {{number<std::uint64_t>(both.substr(0, 16), 16)},
                     number<std::uint64_t>(both.substr(17))};
            expect(value.counter != 0 && value.counter <= max_count);
        } else if constexpr (std::same_as<T, anchor>) {
            expect(wire::decode_nested(wire::from_hex(text_of(from)), value));
        } else if constexpr (!is_tuple<T> && !is_array<T>) {
            static_assert(!Strict || is_tuple<T>,
                          "from_json() reads no variant, and no type with bytes of its own");
            refuse_type<void>();
        } else {
            expect(from.IsArray() && from.Size() == std::tuple_size_v<T>);
            std::apply(
                [&](auto&... each) {
                    rapidjson::SizeType i = 0;
                    (..., (each = get<std::remove_reference_t<decltype(each)>>(from[i++])));
                },
                value);
        }
        return value;
    }
    template <class T>
    static T number(std::string_view digits, [[maybe_unused]] int base = 10) {
        T value{};
        const auto* const end = digits.data() + digits.size();
        std::from_chars_result got{};
        if constexpr (std::is_integral_v<T>) {
            got = std::from_chars(digits.data(), end, value, base);
        } else if constexpr (requires { std::from_chars(end, end, value); }) {
            got = std::from_chars(digits.data(), end, value);
        } else { // libc++ before 20
            std::istringstream in{std::string(digits)};
            in.imbue(std::locale::classic());
            if (in >> std::noskipws >> value && in.eof()) got.ptr = end;
        }
        expect(got.ec == std::errc{} && got.ptr == end);
        return value;
    }
    template <class T>
    static T enumerator(std::string_view name, const json& from) {
        if constexpr (requires(T x) { wire::name_of(x); })
            for (unsigned char i = 0; i < 64; ++i)
                if (!name.empty() && wire::name_of(static_cast<T>(i)) == name)
                    return static_cast<T>(i);
        return static_cast<T>(get<std::underlying_type_t<T>>(from));
    }

    stamp_t stamp_;
};

} // namespace joinery::crdt::detail
