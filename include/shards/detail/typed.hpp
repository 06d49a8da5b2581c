// SPDX-License-Identifier: Apache-2.0
#pragma once

// The program's state, commands, queries and callbacks behind the interfaces of schema.hpp.

#include "../../crdt/entries.hpp"
#include "../../crdt/struct.hpp"
#include "../../gossip/changes.hpp"
#include "schema.hpp"

#include <algorithm>
#include <array>
#include <concepts>
#include <memory>
#include <type_traits>
#include <utility>

namespace joinery::shards::detail {

template <class C, class State>
concept stamped_command = std::invocable<const C&, gossip::changes<State>&, crdt::stamp_t>;
template <class C, class State>
concept command = std::invocable<const C&, gossip::changes<State>&> || stamped_command<C, State>;
template <class Q, class State>
concept query = std::invocable<const Q&, typename Q::answer&, std::string_view, const State&>;

template <class... Operation>
constexpr bool have_distinct_names() {
    std::array codes{wire::type_id<Operation>()...};
    std::ranges::sort(codes);
    return std::ranges::adjacent_find(codes) == codes.end();
}

/// An operation without members has no bytes, and needs no list of fields.
template <class T>
bool read_whole(wire::reader& r, T& into, wire::error& why) {
    r.expect(wire::field_ids::by_name_and_type);
    try {
        if constexpr (!std::is_empty_v<T>) wire::get(r, into);
    } catch (const std::bad_alloc&) {
        r.fail(wire::errc::too_large);
    } catch (...) {
        r.fail(wire::errc::bad_value); // a user's cereal function threw
    }
    if (r.left() != 0) r.fail(wire::errc::trailing_bytes);
    why = r.error();
    return r.ok();
}
template <class T>
bool read_whole(bytes_view bytes, T& into) {
    wire::reader r(bytes, received_limits);
    wire::error why;
    return read_whole(r, into, why);
}

template <class State>
struct typed_value final : value {
    State state{};

    static State& of(value& it) { return static_cast<typed_value&>(it).state; }
    static const State& of(const value& it) { return static_cast<const typed_value&>(it).state; }

    void merge(const value& other) override { crdt::merge(state, of(other)); }
    void write(wire::writer& w) const override { wire::put(w, state); }
    crdt::stamp_t max_stamp() const override { return crdt::max_stamp(state); }
};

/// A space_visitor that calls f(name, const State*).
template <class State, class F>
auto typed_visitor(F& f) {
    return [&f](std::string_view name, const value* space) {
        f(std::string_view(name), space != nullptr ? &typed_value<State>::of(*space) : nullptr);
    };
}

/// A query takes its answer by value, whichever way it takes the name and the state.
template <class Q, class State, class Answer = typename Q::answer,
          class Result = std::invoke_result_t<const Q&, Answer&, std::string_view&, const State&>>
concept copies_answer =
    crdt::detail::has_leading_parameters<Q, Result, const State&, Answer, std::string_view> ||
    crdt::detail::has_leading_parameters<Q, Result, const State&, Answer,
                                         const std::string_view&> ||
    crdt::detail::has_leading_parameters<Q, Result, const State&, Answer, std::string_view&>;

template <class State, class Query>
struct typed_fold final : fold {
    static_assert(std::is_empty_v<typename Query::answer> || !copies_answer<Query, State>,
                  "a query takes its answer by value, so its changes would be lost: take it by "
                  "reference");

    Query query{};
    typename Query::answer sum{};

    void add(std::string_view name, const value& space) override {
        std::as_const(query)(sum, name, typed_value<State>::of(space));
    }
    void write(wire::writer& w) const override { wire::put(w, sum); }
};

template <class State, class... Operation>
class typed_schema final : public schema {
public:
    typed_schema() { crdt::detail::require_empty_start<State>(); }

    std::unique_ptr<value> bottom() const override {
        return std::make_unique<typed_value<State>>();
    }
    std::unique_ptr<value> decode(bytes_view bytes, const wire::limits& allowed,
                                  wire::error& why) const override {
        auto made = std::make_unique<typed_value<State>>();
        wire::detail::stored_reader r(bytes, allowed); // also a copy that another member hands over
        return read_whole(r, made->state, why) ? std::move(made) : nullptr;
    }
    command_end run(std::uint32_t code, bytes_view body, command_frame& frame) const override {
        command_end end;
        (run_if<Operation>(code, body, frame, end), ...);
        return end;
    }
    std::unique_ptr<fold> query(std::uint32_t code, bytes_view body) const override {
        std::unique_ptr<fold> made;
        (make_if<Operation>(code, body, made), ...);
        return made;
    }

private:
    template <class C>
    static void run_if(std::uint32_t, bytes_view, command_frame&, command_end&) {}
    template <command<State> C>
    static void run_if(std::uint32_t code, bytes_view body, command_frame& frame,
                       command_end& end) {
        if (code != wire::type_id<C>()) return;
        C decoded{};
        wire::reader r(body); // 32 levels deep, which leaves room for the state around it
        wire::error why;
        if (!read_whole(r, decoded, why)) return;
        const auto stamp = stamped_command<C, State> ? frame.stamp() : crdt::stamp_t{0};
        end.declined = stamp ? reason::none : reason::unavailable;
        if (!stamp) return;
        gossip::changes<State> change(typed_value<State>::of(frame.space), frame.id, frame.other_id,
                                      &end.had_no_effect);
        gossip::detail::recording found{.checks_deltas = true};
        found.begin(change);
        try {
            if constexpr (stamped_command<C, State>)
                std::as_const(decoded)(change, crdt::stamp_t{*stamp});
            else
                std::as_const(decoded)(change);
        } catch (...) {
            end.error = current_error();
        }
        end.was_incomplete = found.is_incomplete;
        end.plain_stamp = found.stamps.lost;
        const State& made = change.is_torn() || found.is_incomplete
                                ? typed_value<State>::of(frame.space)
                                : change.delta();
        if (crdt::is_bottom(made)) return;
        end.max_stamp = crdt::max_stamp(made);
        wire::put(frame.delta, made);
    }

    template <class Q>
    static void make_if(std::uint32_t, bytes_view, std::unique_ptr<fold>&) {}
    template <detail::query<State> Q>
    static void make_if(std::uint32_t code, bytes_view body, std::unique_ptr<fold>& made) {
        if (code != wire::type_id<Q>()) return;
        auto its = std::make_unique<typed_fold<State, Q>>();
        if (read_whole(body, its->query)) made = std::move(its);
    }
};

template <class F>
struct write_call final : call {
    explicit write_call(F its) : f(std::move(its)) {}
    bool take(bytes_view) override { return true; }
    void complete() override {
        f(write_result{ending.outcome, ending.reason, of_copy, written, std::move(ending.error)});
    }
    F f;
};

template <class Value, class F>
struct read_call final : call {
    explicit read_call(F its) : f(std::move(its)) {}
    bool take(bytes_view body) override {
        if (!read_whole(body, found.emplace())) found.reset();
        return found.has_value();
    }
    void complete() override {
        f(read_result<Value>{ending.outcome, ending.reason, of_copy, std::move(found),
                             std::move(ending.error), written});
    }
    F f;
    std::optional<Value> found;
};

template <class Answer, class F>
struct scatter_call final : call {
    explicit scatter_call(F its) : f(std::move(its)) {}
    bool take(bytes_view body) override {
        Answer one{};
        if (!read_whole(body, one)) return false;
        answers.push_back(std::move(one));
        return true;
    }
    void complete() override { f(scatter_result<Answer>{std::move(ending), std::move(answers)}); }
    F f;
    std::vector<Answer> answers;
};

} // namespace joinery::shards::detail
