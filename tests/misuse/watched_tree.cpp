// SPDX-License-Identifier: Apache-2.0
#include <crdt/struct.hpp>
#include <crdt/tree.hpp>
#include <gossip/document.hpp>

struct drive {
    BOOST_HANA_DEFINE_STRUCT(drive, (joinery::crdt::tree<int>, folders));
    bool operator==(const drive&) const = default;
};

int main() {
    joinery::gossip::document<drive> doc;
    const auto handle = doc.watch(&drive::folders, [](const auto&) {});
}
