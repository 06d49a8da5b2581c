#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# `conan create` works on the system's libraries, and packages the headers installed in PREFIX:
# conan.sh CONAN SOURCE PREFIX FOLDER
set -eu
conan=$1 source=$2 prefix=$3 folder=$4
rm -rf "$folder"
export CONAN_HOME="$folder/home" CC=gcc CXX=g++
"$conan" profile detect
"$conan" create "$source" --no-remote -o 'joinery/*:system_libraries=True' \
    -s compiler.cppstd=23 -s build_type=Debug -c tools.cmake.cmaketoolchain:generator=Ninja \
    -c "tools.cmake.cmake_layout:test_folder=$folder/test"
diff -r "$prefix/include" "$CONAN_HOME"/p/b/*/p/include

# By default it asks Conan for the libraries, and this cache has none.
"$conan" graph info "$source" --no-remote 2>&1 | grep "boost/.* not resolved"
