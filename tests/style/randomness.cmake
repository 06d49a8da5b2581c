# SPDX-License-Identifier: Apache-2.0
cmake_minimum_required(VERSION 4.4)
# The library, the pages and the examples take random bits from wire::random_seed, because
# std::random_device returns zeros on some processors.
set(patterns include/* docs/*.md examples/*.[ch]pp examples/*.md)
list(TRANSFORM patterns PREPEND "${SOURCE}/")
file(GLOB_RECURSE sources RELATIVE "${SOURCE}" ${patterns})
list(REMOVE_ITEM sources include/wire/random_seed.hpp)
# A stored_document takes a std::random_device as an argument, but never calls it.
list(REMOVE_ITEM sources include/gossip/stored_document.hpp include/gossip/detail/stored/store_core.hpp)
foreach(source IN LISTS sources ITEMS README.md)
  file(STRINGS "${SOURCE}/${source}" uses REGEX "getentropy|random_device")
  if(uses)
    message(SEND_ERROR "${source}: call wire::random_seed()")
  endif()
endforeach()
