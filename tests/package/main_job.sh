#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# Example 00 and a job are built outside of the source folder, from the headers in PREFIX,
# and run: main_job.sh CXX PREFIX EXAMPLES FOLDER
set -eu
compiler=$1 prefix=$2 examples=$3 folder=$4
rm -rf "$folder"
mkdir -p "$folder"
cp "$examples"/00_cart.cpp "$examples"/10_word_count.* "$folder"
cd "$folder"
flags="-isystem $prefix/include"
if command -v pkg-config >/dev/null; then
    ln -s "$prefix" "a blank"
    flags=$(PKG_CONFIG_PATH="$folder/a blank/share/pkgconfig" pkg-config --cflags joinery)
fi
eval "set -- $flags" # as the shell of a Makefile reads them
"$compiler" -std=c++23 "$@" 00_cart.cpp -o cart
./cart
"$compiler" -std=c++23 -isystem "$prefix/include" 10_word_count.cpp -o word_count -pthread -lz
sh 10_word_count.sh ./word_count
