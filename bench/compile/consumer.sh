# SPDX-License-Identifier: Apache-2.0
# The rows of a consumer's program, for bench/compile/run: example 25 of release 0.6, compiled for
# the library with today's headers over that release's. It needs the functions of library.sh.

# consumer_row <compiler> <optimisation> <rounds>
consumer_row() {
    local round today before source=$scratch/0.6/examples/25_sessions.cpp
    for ((round = 0; round < $3; ++round)); do
        build "$1" "$2" compiled-0.6 "$source"
        build "$1" "$2" compiled "$source"
    done
    today=$(median "$1.compiled.25_sessions")
    before=$(median "$1.compiled-0.6.25_sessions")
    report "$1 $2: example 25 with the library, over 0.6" \
        "$(awk "BEGIN { print $today / $before }")" x 1.1 "($today s, 0.6: $before s)"
}

consumer_rows() {
    mkdir "$scratch/0.6"
    if ! git archive c20d7678 include examples 2>/dev/null |
        tar -x -C "$scratch/0.6" 2>/dev/null; then
        echo "The rows of example 25 need release 0.6, commit c20d7678, in the git history" >&2
        return
    fi
    consumer_row clang++-16 -O0 "$rounds"
    consumer_row g++ -O2 "$((rounds < 3 ? rounds : 3))" # a round takes minutes
}
