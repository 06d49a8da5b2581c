// SPDX-License-Identifier: Apache-2.0
// The records of a small set, for the golden bytes and as seeds of the fuzz target.
#pragma once

#include "stored_notes.hpp"

#include <gossip/document_set.hpp>

namespace stored_notes {

using app_set = gossip::document_set<app>;

/// The set has crashed, after the last write of "marked" and the first of "unlisted".
inline memory_place sample_folder() {
    memory_place place;
    {
        app_set set(memory_backend{&place}, gossip::test_seed{1});
        const app delta = put(*set.open("anna/closed"), "first");
        set.open("imported")->merge(delta);
        put(*set.open("erased"), "first");
        put(*set.open("forgotten"), "first");
        put(*set.open("marked"), "first");
    }
    app_set set(memory_backend{&place}, gossip::test_seed{2});
    set.erase("erased");
    set.forget("forgotten");
    put(*set.open("marked"), "second");
    put(*set.open("unlisted"), "first");
    return {place.records}; // copied before the set closes
}

} // namespace stored_notes
