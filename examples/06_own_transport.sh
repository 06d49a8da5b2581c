#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# Two ends of 06_own_transport share their items over TLS, and one with another certificate is
# refused: 06_own_transport.sh BINARY
set -eu
binary=$1
folder=$(mktemp -d)
server='' client=''
trap 'kill $server $client 2>/dev/null || true; rm -rf "$folder"' EXIT
port=$((20000 + $$ * 11 % 10000)) # below the range that the system hands out by itself

for name in ours theirs; do
    openssl req -x509 -newkey ed25519 -nodes -subj "/CN=$name" -keyout "$folder/$name.key" \
        -out "$folder/$name.crt" 2>/dev/null
    cat "$folder/$name.crt" "$folder/$name.key" >"$folder/$name.pem"
done

# within_20s COMMAND...
within_20s() {
    for _ in $(seq 200); do
        if "$@"; then return 0; fi
        sleep 0.1
    done
    return 1
}
# start CLIENT_CERTIFICATE
start() {
    "$binary" listen "$port" "$folder/ours.pem" milk >"$folder/server" 2>&1 &
    server=$!
    within_20s grep -q ":$(printf %04X "$port") 00000000:0000 0A" /proc/net/tcp
    "$binary" connect "$port" "$folder/$1.pem" salt >"$folder/client" 2>&1 &
    client=$!
}

start theirs
if wait "$client" || wait "$server"; then exit 1; fi
grep 'certificate verify failed' "$folder/client"

start ours
within_20s grep -x '2 items' "$folder/server"
within_20s grep -x '2 items' "$folder/client"
