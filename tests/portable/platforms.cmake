# SPDX-License-Identifier: Apache-2.0
# For each PLATFORM: its compilers and flags, the command that runs its programs (`emulator`), the
# programs that must be installed (`needs`), and which tests it has beyond the golden vectors.
set(CMAKE_SYSTEM_NAME Linux)
set(optimisation -O0)
if(PLATFORM STREQUAL "32-bit")
  set(CMAKE_CXX_COMPILER /usr/bin/g++) # apt has 32-bit libraries only for the system's compiler
  set(flags -m32 -idirafter /usr/include/x86_64-linux-gnu) # the kernel's headers serve both widths
elseif(PLATFORM STREQUAL "libc++")
  set(CMAKE_CXX_COMPILER "${CLANG}")
  set(flags -stdlib=libc++)
elseif(PLATFORM STREQUAL "no-builtins")
  set(CMAKE_CXX_COMPILER g++)
  set(flags -DJOINERY_GNU_BUILTINS=0)
  set(parts core)
elseif(PLATFORM STREQUAL "s390x")
  set(CMAKE_CXX_COMPILER s390x-linux-gnu-g++)
  set(flags -static)
  set(emulator qemu-s390x)
  set(needs qemu-s390x)
elseif(PLATFORM STREQUAL "arm64")
  set(CMAKE_C_COMPILER aarch64-linux-gnu-gcc)
  set(CMAKE_CXX_COMPILER aarch64-linux-gnu-g++)
  set(flags -Wno-psabi)
  set(emulator qemu-aarch64 -cpu cortex-a72 -L /usr/aarch64-linux-gnu)
  set(needs qemu-aarch64)
  set(parts core posix cluster)
elseif(PLATFORM STREQUAL "musl")
  set(CMAKE_C_COMPILER "${CMAKE_CURRENT_LIST_DIR}/zig" cc)
  set(CMAKE_CXX_COMPILER "${CMAKE_CURRENT_LIST_DIR}/zig" c++)
  set(flags -static)
  # Zig's runtime lacks __cpu_model, which __builtin_cpu_supports reads.
  execute_process(COMMAND g++ -print-libgcc-file-name
    OUTPUT_VARIABLE libgcc OUTPUT_STRIP_TRAILING_WHITESPACE)
  link_libraries("${libgcc}")
  set(parts core posix)
elseif(PLATFORM STREQUAL "windows")
  set(CMAKE_SYSTEM_NAME Windows)
  set(CMAKE_CXX_COMPILER x86_64-w64-mingw32-g++-posix)
  set(flags -static -Wa,-mbig-obj)
  if(EXISTS /usr/lib/llvm-16/bin/ld.lld) # MinGW's own linker takes minutes
    add_link_options(-B/usr/lib/llvm-16/bin -fuse-ld=lld)
  endif()
  # Without the overrides Wine would download Mono and Gecko, and write into the user's menus.
  set(emulator env "WINEPREFIX=${CMAKE_BINARY_DIR}/wine" WINEDEBUG=-all DISPLAY=
    "WINEDLLOVERRIDES=mscoree,mshtml,winemenubuilder.exe=" wine)
  set(needs wine)
  set(parts core)
elseif(PLATFORM STREQUAL "wasm")
  set(CMAKE_SYSTEM_NAME Generic)
  set(emscripten "${CMAKE_CURRENT_LIST_DIR}/emscripten")
  set(CMAKE_CXX_COMPILER "${emscripten}" em++)
  set(flags -fwasm-exceptions)
  set(optimisation -O1)
  add_link_options(-O1 -sALLOW_MEMORY_GROWTH)
  # Only for doctest's programs, so that the others show what an app needs.
  set(test_link_options -sNODERAWFS -sSTACK_SIZE=8MB)
  set(emulator "${emscripten}" node)
  set(parts core sync_client)
else()
  message(FATAL_ERROR
    "PLATFORM is none of 32-bit, libc++, no-builtins, s390x, arm64, musl, windows and wasm")
endif()
