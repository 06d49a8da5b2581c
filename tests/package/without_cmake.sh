#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# Example 01 runs in both modes, built by hand from the headers in PREFIX:
# without_cmake.sh CXX PREFIX EXAMPLES FOLDER
set -eu
compiler=$1 prefix=$2 examples=$3 folder=$4
rm -rf "$folder"
mkdir -p "$folder"
cp "$examples"/01_shared_struct.* "$folder"
cd "$folder"
compile() { "$compiler" -std=c++23 -isystem "$prefix/include" -pthread "$@"; }

echo '#include <joinery/compiled.ipp>' >joinery.cpp
compile -DJOINERY_COMPILED -c joinery.cpp 01_shared_struct.cpp
compile 01_shared_struct.o joinery.o -o compiled
sh 01_shared_struct.sh ./compiled
if nm -C --defined-only 01_shared_struct.o | grep -m 3 -E 'asio::|peer_table::|journal::'; then
    echo "The program's own unit has code of the library" >&2
    exit 1
fi

compile -c 01_shared_struct.cpp -o header_only.o
compile header_only.o -o header_only
sh 01_shared_struct.sh ./header_only
compile header_only.o joinery.o -o both_modes
sh 01_shared_struct.sh ./both_modes
