#!/bin/bash
# SPDX-License-Identifier: Apache-2.0
# Five processes of 15_shards put milk and a free sample into a cart each, and remove the sample.
# All are killed, and after the restart each cart has been charged twice: 15_shards.sh BINARY
set -eu
binary=$1
folder=$(mktemp -d)
names=(anna bert cleo dave emma)
pids=()
trap 'kill -9 "${pids[@]}" 2>/dev/null || true; rm -rf "$folder"' EXIT
port=$((20000 + $$ * 7 % 10000)) # below the range that the system hands out by itself

start_all() {
    for i in "${!names[@]}"; do
        "$binary" --name "${names[i]}" --listen "127.0.0.1:$((port + i))" --seed "127.0.0.1:$port" \
            --expect 5 --data "$folder" >"$folder/$i.out" 2>"$folder/$i.err" &
        pids[i]=$!
    done
}

# expect PATTERN: each process prints such a line within a minute.
expect() {
    for i in "${!names[@]}"; do
        for ((tries = 0; ; ++tries)); do
            if grep -sxE "$1" "$folder/$i.out"; then break; fi
            if ((tries > 600)) || ! kill -0 "${pids[i]}" 2>/dev/null; then
                echo "${names[i]} has not printed: $1" >&2
                tail "$folder"/*.out "$folder"/*.err >&2
                exit 1
            fi
            sleep 0.1
        done
    done
}

start_all
expect "119 cents"
expect "[1-5] carts; 0 shards missing"

kill -9 "${pids[@]}"
wait 2>/dev/null
rm "$folder"/*.out
start_all
expect "238 cents"
expect "5 carts; 0 shards missing"

# The same program is the operator's tool.
"$binary" members --seed "127.0.0.1:$port" --data "$folder"
"$binary" get anna --seed "127.0.0.1:$port" --data "$folder" | grep -xF '{"items":["milk"],"cents":238}'

kill "${pids[@]}"
for pid in "${pids[@]}"; do wait "$pid"; done
