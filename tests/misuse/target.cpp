// SPDX-License-Identifier: Apache-2.0
// g++ cannot inline into a function for another processor, and fails where that is forced.
#include <crdt/dot.hpp>
#include <wire/writer.hpp>

#ifdef __x86_64__
namespace target_test {

[[gnu::target("arch=haswell")]] void write_all(joinery::wire::writer& out) {
    out.u8(1);
    out.varint(2);
    out.svarint(-3);
    out.fixed32(4);
    out.fixed64(5);
    out.end_sized(out.begin_sized());
}

[[gnu::target("arch=haswell")]] bool is_before(joinery::crdt::dot a, joinery::crdt::dot b) {
    return a < b;
}

} // namespace target_test
#endif
