// SPDX-License-Identifier: Apache-2.0
#include <crdt/lww_register.hpp>
#include <crdt/struct.hpp>

struct price {
    int cents = 0;
    std::string currency;
    friend auto operator<=>(const price&, const price&) = default;
};
BOOST_HANA_ADAPT_STRUCT(price, cents);

int main() {
    return static_cast<int>(joinery::wire::encode(joinery::crdt::lww_register<price>{}).size());
}
