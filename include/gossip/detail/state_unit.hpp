// SPDX-License-Identifier: Apache-2.0
#pragma once

// The code that depends on a program's state can be compiled in one file instead of in each:
//
//     JOINERY_EXTERN_STATE(engine, cart);  // in a header, after the struct
//     JOINERY_COMPILE_STATE(engine, cart); // in one source file
//
// The first argument is `engine`, `replica`, `document` or `stored_document`. Both lines stand
// outside of all namespaces. See docs/install.md.

#define JOINERY_EXTERN_STATE(holder, ...) JOINERY_DETAIL_UNIT_##holder(extern, __VA_ARGS__)
#define JOINERY_COMPILE_STATE(holder, ...) JOINERY_DETAIL_UNIT_##holder(, __VA_ARGS__)

#define JOINERY_DETAIL_UNIT_engine(prefix, ...)                                                    \
    prefix template class joinery::gossip::detail::typed_state<__VA_ARGS__>

#define JOINERY_DETAIL_UNIT_replica(prefix, ...)                                                   \
    prefix template class joinery::gossip::detail::typed_state<                                    \
        joinery::gossip::detail::numbered<__VA_ARGS__>, joinery::gossip::detail::replica_port>;    \
    prefix template class joinery::gossip::detail::replica_state<__VA_ARGS__>;                     \
    prefix template class joinery::gossip::detail::stored_state<__VA_ARGS__>

#define JOINERY_DETAIL_UNIT_document(prefix, ...)                                                  \
    prefix template class joinery::gossip::detail::typed_sync_part<__VA_ARGS__>;                   \
    prefix template class joinery::gossip::detail::typed_sync_port<__VA_ARGS__>

#define JOINERY_DETAIL_UNIT_stored_document(prefix, ...)                                           \
    JOINERY_DETAIL_UNIT_document(prefix, __VA_ARGS__);                                             \
    prefix template class joinery::gossip::detail::document_store<__VA_ARGS__>
