# SPDX-License-Identifier: Apache-2.0
include(CMakePackageConfigHelpers)
include(GNUInstallDirs)

set(joinery_package "${CMAKE_INSTALL_DATADIR}/cmake/joinery")
get_property(joinery_targets GLOBAL PROPERTY JOINERY_TARGETS)
install(TARGETS ${joinery_targets} EXPORT joinery-targets)
# The folder of links serves programs that are compiled from the source folder.
install(DIRECTORY "${PROJECT_SOURCE_DIR}/include/" DESTINATION include/joinery
  FILES_MATCHING PATTERN "*.hpp" PATTERN "*.ipp" PATTERN "*.h" PATTERN joinery EXCLUDE)
install(EXPORT joinery-targets NAMESPACE joinery:: DESTINATION "${joinery_package}")
list(TRANSFORM joinery_targets REPLACE "^joinery_" "" OUTPUT_VARIABLE joinery_components)
list(APPEND joinery_components ${joinery_adapters} ${joinery_compiled_targets}
  ${joinery_precompiled_targets})
list(JOIN joinery_components " " joinery_components)
configure_package_config_file("${CMAKE_CURRENT_LIST_DIR}/joinery-config.cmake.in"
  "${PROJECT_BINARY_DIR}/joinery-config.cmake" INSTALL_DESTINATION "${joinery_package}")
write_basic_package_version_file("${PROJECT_BINARY_DIR}/joinery-config-version.cmake"
  COMPATIBILITY AnyNewerVersion ARCH_INDEPENDENT)
install(FILES
  "${PROJECT_BINARY_DIR}/joinery-config.cmake"
  "${PROJECT_BINARY_DIR}/joinery-config-version.cmake"
  "${CMAKE_CURRENT_LIST_DIR}/joinery-compiled.cmake"
  "${CMAKE_CURRENT_LIST_DIR}/joinery-extras.cmake"
  "${CMAKE_CURRENT_LIST_DIR}/joinery-job.cmake"
  "${CMAKE_CURRENT_LIST_DIR}/joinery-precompiled.cmake"
  "${CMAKE_CURRENT_LIST_DIR}/joinery-xxhash.cmake"
  DESTINATION "${joinery_package}")
install(FILES "${PROJECT_SOURCE_DIR}/LICENSE" DESTINATION "${CMAKE_INSTALL_DATADIR}/doc/joinery")
install(FILES "${PROJECT_SOURCE_DIR}/scripts/joinery-gdb.py"
  DESTINATION "${CMAKE_INSTALL_DATADIR}/joinery")

configure_file("${CMAKE_CURRENT_LIST_DIR}/joinery.pc.in" "${PROJECT_BINARY_DIR}/joinery.pc" @ONLY)
install(FILES "${PROJECT_BINARY_DIR}/joinery.pc" DESTINATION share/pkgconfig)

# `cpack` makes a package for Debian and an archive. A project that adds this one packs by itself.
if(PROJECT_IS_TOP_LEVEL)
  set(CMAKE_SKIP_INSTALL_ALL_DEPENDENCY ON) # headers need no build
  set(CPACK_GENERATOR DEB TGZ)
  set(CPACK_PACKAGE_NAME joinery)
  set(CPACK_PACKAGE_CONTACT "The authors of Joinery")
  set(CPACK_PACKAGE_FILE_NAME "joinery-${PROJECT_VERSION}")
  set(CPACK_RESOURCE_FILE_LICENSE "${PROJECT_SOURCE_DIR}/LICENSE")
  set(CPACK_DEBIAN_FILE_NAME "joinery_${PROJECT_VERSION}_all.deb")
  set(CPACK_DEBIAN_PACKAGE_ARCHITECTURE all)
  set(CPACK_DEBIAN_PACKAGE_SECTION libdevel)
  set(CPACK_DEBIAN_PACKAGE_DEPENDS
    "libboost-dev (>= 1.74) | libboost1.81-dev, libcereal-dev (>= 1.3), libxxhash-dev (>= 0.8.1)")
  set(CPACK_DEBIAN_PACKAGE_RECOMMENDS libasio-dev) # extras::host
  string(JOIN ", " CPACK_DEBIAN_PACKAGE_SUGGESTS libcurl4-openssl-dev libnats-dev libpq-dev
    libcctz-dev libhiredis-dev librocksdb-dev libssl-dev
    librdkafka-dev libsimdjson-dev libsodium-dev libsqlite3-dev libzstd-dev zlib1g-dev) # other extras
  include(CPack)
endif()
