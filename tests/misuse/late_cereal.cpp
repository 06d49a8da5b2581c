// SPDX-License-Identifier: Apache-2.0
#include <crdt/g_counter.hpp>
#include <wire.hpp>
#include <wire/detail/shared/schema_hash.hpp>

struct visit {
    joinery::crdt::g_counter seen;
};

#ifdef CONSTRAINED
void save(std::same_as<joinery::wire::writer> auto& archive, const visit& value) {
    archive(value.seen);
}
#else
static_assert(joinery::wire::schema_hash<visit> != 0);
void save(auto& archive, const visit& value) { archive(value.seen); }
#endif

int main() { return static_cast<int>(joinery::wire::encode(visit{}).size()); }
