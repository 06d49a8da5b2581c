# SPDX-License-Identifier: Apache-2.0
# Defines joinery::xxhash, the folder of xxhash.h, or says in joinery_xxhash_error why it does not.
# Many projects have a FindxxHash.cmake of their own that defines something else, so that
# find_package is not used. The hash is compiled inline: no library is linked.
set(joinery_xxhash_error "")
find_path(JOINERY_XXHASH_INCLUDE_DIR xxhash.h HINTS "${xxHash_INCLUDE_DIR}")
mark_as_advanced(JOINERY_XXHASH_INCLUDE_DIR)
if(NOT JOINERY_XXHASH_INCLUDE_DIR)
  set(joinery_xxhash_error "Joinery needs xxhash.h 0.8.1 or newer: set JOINERY_XXHASH_INCLUDE_DIR")
elseif(NOT TARGET joinery::xxhash)
  set(joinery_xxhash_version "")
  foreach(part MAJOR MINOR RELEASE)
    file(STRINGS "${JOINERY_XXHASH_INCLUDE_DIR}/xxhash.h" line
      REGEX "^#define XXH_VERSION_${part} +[0-9]+" LIMIT_COUNT 1)
    string(REGEX MATCH "[0-9]+$" number "${line}")
    list(APPEND joinery_xxhash_version "${number}")
  endforeach()
  list(JOIN joinery_xxhash_version "." joinery_xxhash_version)
  if(joinery_xxhash_version VERSION_LESS 0.8.1)
    string(CONCAT joinery_xxhash_error "Joinery needs xxHash 0.8.1 or newer, and "
      "${JOINERY_XXHASH_INCLUDE_DIR}/xxhash.h is ${joinery_xxhash_version}")
  else()
    add_library(joinery::xxhash INTERFACE IMPORTED GLOBAL)
    set_target_properties(joinery::xxhash PROPERTIES
      INTERFACE_INCLUDE_DIRECTORIES "${JOINERY_XXHASH_INCLUDE_DIR}")
  endif()
endif()
