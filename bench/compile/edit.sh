# SPDX-License-Identifier: Apache-2.0
# The rows of joinery::precompiled, for bench/compile/run: the CPU time of `cmake --build` after an
# edit, which compiles one file and links it, with precompiled headers over without. Both use the
# compiled library. It needs the functions of library.sh.

# prepare_edits <compiler> <folder>: builds the archives and the headers, with empty programs.
prepare_edits() {
    mkdir "$2"
    echo 'int main() {}' | tee "$2/01.cpp" >"$2/23.cpp"
    cmake -S bench/compile/edit -B "$2" -G Ninja "-DCMAKE_CXX_COMPILER=$1" \
        -DCMAKE_BUILD_TYPE= -DCMAKE_CXX_FLAGS=-O0 >/dev/null
    cmake --build "$2" -j "${JOBS:-1}" >&2
}

# edit_row <compiler> <folder> <number of the example>
edit_row() {
    local mode round with without
    for ((round = 0; round < rounds; ++round)); do
        cp "examples/$3"_*.cpp "$2/$3.cpp"
        for mode in library precompiled; do
            timed "$1.$mode.$3" cmake --build "$2" --target "${mode}_$3" >/dev/null
        done
    done
    with=$(median "$1.precompiled.$3")
    without=$(median "$1.library.$3")
    report "$1 -O0: an edit of example $3, precompiled" \
        "$(awk "BEGIN { print $with / $without }")" x 0.7 "($with s, without: $without s)"
}

edit_rows() {
    local each
    for each in clang++ g++; do
        prepare_edits "$each" "$scratch/edit.$each"
        edit_row "$each" "$scratch/edit.$each" 01
        edit_row "$each" "$scratch/edit.$each" 23
    done
}
