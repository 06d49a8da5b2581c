#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# The tutorials' CMake project builds the first program, and takes up others once they are copied:
# tutorials.sh CMAKE CXX SOURCE FOLDER
set -eu
cmake=$1 compiler=$2 source=$3 folder=$4
rm -rf "$folder"
mkdir -p "$folder"
cd "$folder"
ln -s "$source" joinery
trap 'rm joinery' EXIT # the folder may be inside the checkout

cp joinery/examples/tutorials/CMakeLists.txt .
cp joinery/examples/08_two_engines.cpp carts.cpp
"$cmake" -B build "-DCMAKE_CXX_COMPILER=$compiler" \
    "-DCMAKE_CXX_COMPILER_LAUNCHER=$source/scripts/cached"
"$cmake" --build build -j 1
./carts | grep healed

cp joinery/examples/22_sales_job.cpp sales.cpp
cp joinery/examples/23_checkpointer.cpp worker.cpp
cp -r joinery/examples/26_totals clicks
"$cmake" --build build -j 1 --target carts
"$cmake" --build build --target help >targets.txt
grep -w sales targets.txt
grep -w worker targets.txt
grep -w totals targets.txt
grep -w totals_test targets.txt
