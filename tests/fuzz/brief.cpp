// SPDX-License-Identifier: Apache-2.0
// The codec of brief messages against the general one.
#include "../crdt/support/two_codecs.hpp"
#include "target.hpp"

namespace brief_target {

namespace {

namespace wire = joinery::wire;
using two_codecs::state;

template <class T>
void compare(fuzz::view message) {
    if (const char* const difference = two_codecs::disagreement<T>(message))
        fuzz::require(false, difference);
}

// Input: which field's type, or the whole state; a nested form.
void run(const std::uint8_t* data, std::size_t size) {
    constexpr std::size_t fields = wire::fields_of<state>::size;
    fuzz::source in(std::as_bytes(std::span(data, size)));
    const std::size_t which = in.below(fields + 1);
    if (which == fields) return compare<state>(in.all());
    std::size_t index = 0;
    wire::for_each_field<state>([&]<class Field>(Field) {
        if (index++ == which) compare<typename Field::template type<state>>(in.all());
    });
}

const fuzz::target target("brief", run);

} // namespace

} // namespace brief_target
