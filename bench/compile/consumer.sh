# SPDX-License-Identifier: Apache-2.0
# The rows of a consumer's program, for bench/compile/run: example 25, compiled for the library,
# over that of release 0.9. It needs the functions of library.sh.

# consumer_row <compiler> <optimisation> <rounds>
consumer_row() {
    local round
    for ((round = 0; round < $3; ++round)); do
        build "$1" "$2" release-compiled examples/25_sessions.cpp
        build "$1" "$2" compiled examples/25_sessions.cpp
    done
    over "$1 $2: example 25 with the library, over 0.9" 1.1 \
        "$1".{release-compiled,compiled}.25_sessions
}

consumer_rows() {
    has_release || return 0
    consumer_row clang++ -O0 "$rounds"
    consumer_row g++ -O2 "$((rounds < 3 ? rounds : 3))" # a round takes minutes
}
