#!/bin/bash
# SPDX-License-Identifier: Apache-2.0
# Two processes of 17_cache share a database. A write by one replaces the other's copy long before
# its ttl, also if that process was stopped meanwhile: 17_cache.sh BINARY
set -eu
binary=$(realpath "$1")
folder=$(mktemp -d)
pids=()
trap 'kill -9 "${pids[@]}" 2>/dev/null || true; rm -rf "$folder"' EXIT
cd "$folder"
port=$((20000 + $$ * 7 % 10000)) # below the range that the system hands out by itself

# start NAME PORT
start() {
    mkfifo "$1.in" "$1.out"
    "$binary" --name "$1" --listen "127.0.0.1:$2" --seed "127.0.0.1:$port" --expect 2 \
        <"$1.in" >"$1.out" 2>"$1.err" 3>&- 4>&- &
    pids+=($!)
}

# expect NAME LINE ANSWER [TRIES]
expect() {
    for ((tries = ${4:-1}; tries > 0; --tries)); do
        echo "$2" >"$1.in"
        read -r -t 60 answer <"$1.out"
        if [ "$answer" = "$3" ]; then
            echo "$1: $2 -> $answer"
            return
        fi
        sleep 0.1
    done
    echo "$1 answers '$2' with '$answer', not '$3'" >&2
    tail ./*.err >&2
    exit 1
}

start anna "$port"
exec 3>anna.in 4<>anna.out
expect anna milk "none, loads: 1"
start bert "$((port + 1))"
exec 5>bert.in 6<>bert.out
expect bert salt "none, loads: 1"
expect bert milk "none, loads: 2"
expect bert milk "none, loads: 2"

expect anna "milk 119" ok
expect anna milk "119, loads: 2"
expect bert milk "119, loads: 3" 600

kill -STOP "${pids[1]}"
expect anna "milk 129" ok
kill -CONT "${pids[1]}"
expect bert milk "129, loads: 4" 600
expect bert salt "none, loads: 4" # its other copies stay

exec 3>&- 5>&-
for pid in "${pids[@]}"; do wait "$pid"; done
