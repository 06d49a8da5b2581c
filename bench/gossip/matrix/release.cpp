// SPDX-License-Identifier: Apache-2.0
// One release as a shared object. All its other symbols are hidden.
#include "../../../tests/gossip/support/matrix/joinery_member.hpp"

extern "C" [[gnu::visibility("default")]] const gossip_matrix::release joinery_release =
    gossip_matrix::make_member;
