# SPDX-License-Identifier: Apache-2.0
# The rows of the first two programs that a user compiles, for bench/compile/run: the README's and
# that of docs/core/first-steps.md. Like the commands of those pages, it does not optimise. It needs
# the functions of library.sh.

# first_programs_with <compiler>
first_programs_with() {
    local round row="$1 -O0: CPU seconds of example"
    for ((round = 0; round < rounds; ++round)); do
        echo header-only examples/00_cart.cpp # it uses nothing of the library
        echo header-only examples/08_two_engines.cpp
        echo compiled examples/08_two_engines.cpp
        echo compiled "$scratch/08_extern_state.cpp"
    done | build_all "$1" -O0
    report "$row 00 header-only" "$(median "$1.header-only.00_cart")" s null ""
    report "$row 08 header-only" "$(median "$1.header-only.08_two_engines")" s null ""
    report "$row 08 with the library" "$(median "$1.compiled.08_two_engines")" s null ""
    report "$row 08 with a file for the state" "$(median "$1.compiled.08_extern_state")" s null ""
}

first_programs_rows() {
    sed '0,/^};/s//&\nJOINERY_EXTERN_STATE(engine, cart);/' examples/08_two_engines.cpp \
        >"$scratch/08_extern_state.cpp"
    first_programs_with g++
    first_programs_with clang++
}
