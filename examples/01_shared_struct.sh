#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# Two processes of 01_shared_struct fill one cart. One of them is killed when its first item is on
# its disk, before anybody else has heard of it: 01_shared_struct.sh BINARY
set -eu
binary=$1
folder=$(mktemp -d)
trap 'rm -rf "$folder"' EXIT

# start NAME PORT OTHER_PORT ITEM: on machines of their own, with the secret copied
start() {
    exec "$binary" --name "$1" --listen "127.0.0.1:$2" --seed "127.0.0.1:$3" --item "$4" \
        --expect 2 --data "$folder/$1" --secret "$folder/secret"
}

attempt() {
    # Ports below the range that the system hands out by itself; another attempt takes others.
    port=$((20000 + ($$ * 7 + $1 * 1009) % 10000))
    rm -rf "$folder/anna" "$folder/bert"
    start anna "$port" "$((port + 1))" milk >/dev/null 2>"$folder/anna.err" &
    killed=$!
    tries=0
    # A draft does not count until it is renamed.
    until grep -qs --exclude='*.joinery-new' milk "$folder"/anna/anna/*; do
        tries=$((tries + 1))
        if [ "$tries" -gt 200 ] || ! kill -0 "$killed" 2>/dev/null; then break; fi
        sleep 0.05
    done
    kill -9 "$killed" 2>/dev/null || return 1
    wait "$killed" || true

    (start anna "$port" "$((port + 1))" bread) >"$folder/anna.out" 2>"$folder/anna.err" &
    first=$!
    status=0
    (start bert "$((port + 1))" "$port" salt) >"$folder/bert.out" 2>"$folder/bert.err" || status=1
    wait "$first" || status=1
    return "$status"
}

for number in 1 2 3; do
    if attempt "$number"; then
        cat "$folder/anna.out"
        cmp "$folder/anna.out" "$folder/bert.out"
        printf 'bread\nmilk\nsalt\ntotal 9\n' | cmp - "$folder/anna.out"
        exit 0
    fi
    cat "$folder"/*.err >&2
done
exit 1
