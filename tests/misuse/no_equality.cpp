// SPDX-License-Identifier: Apache-2.0
#include <gossip/engine.hpp>

struct page {
    bool merge(const page&);
};

int main() { joinery::gossip::engine<page> node({}, 1); }
