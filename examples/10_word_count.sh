#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# Three workers of 10_word_count count the same folder. One is killed on the way and started again.
# Each must print what sort and uniq count: 10_word_count.sh BINARY
set -eu
binary=$1
folder=$(mktemp -d)
trap 'rm -rf "$folder"' EXIT

# start NAME PORT
start() {
    exec "$binary" --input "$folder/input" --name "$1" --listen "127.0.0.1:$2" \
        --seed "127.0.0.1:$port" --seed "127.0.0.1:$((port + 1))" --data "$folder/data" \
        --output "$folder/out" >"$folder/$1.out" 2>"$folder/$1.err"
}

attempt() {
    # Ports below the range that the system hands out by itself; another attempt takes others.
    port=$((20000 + ($$ * 7 + $1 * 1009) % 10000))
    rm -rf "$folder"/*
    mkdir "$folder/input"
    awk -v folder="$folder/input" -v lines=$((100000 * $1)) 'BEGIN {
        for (i = 0; i < lines; ++i)
            print "word" i * i % 1009, "line" i % 97, "all" >(folder "/" i % 40)
    }'
    start anna "$port" &
    anna=$!
    start bert "$((port + 1))" &
    bert=$!
    start carl "$((port + 2))" &
    carl=$!
    sleep 0.7
    kill -9 "$bert"
    wait "$bert" || true
    if [ -s "$folder/anna.out" ]; then echo "killed too late" >>"$folder/anna.err"; fi
    start bert "$((port + 1))" &
    bert=$!
    status=0
    for each in "$anna" "$bert" "$carl"; do wait "$each" || status=1; done
    ! grep -q "killed too late" "$folder/anna.err" && [ "$status" -eq 0 ]
}

# An input that is not there is a message, not a crash.
status=0
"$binary" --input "$folder/none" --name anna --listen 127.0.0.1:0 --data "$folder/data" \
    2>"$folder/said" || status=$?
[ "$status" -eq 1 ]
grep -q "$folder/none" "$folder/said"

# Files as people save them count as the clean one, and an archive is named.
mkdir "$folder/saved"
printf '\357\273\277Paris\r\n' >"$folder/saved/windows"
printf '\377\376P\000a\000r\000i\000s\000' >"$folder/saved/wide"
echo Paris | gzip >"$folder/saved/log.gz"
printf 'PK\003\004Paris' >"$folder/saved/book.xlsx"
port=$((20000 + $$ * 7 % 10000))
for each in 0 1; do
    timeout 100 "$binary" --input "$folder/saved" --name "w$each" --data "$folder/data" \
        --listen "127.0.0.1:$((port + each))" --seed "127.0.0.1:$((port + 1 - each))" \
        --output "$folder/out" >"$folder/w$each.out" 2>"$folder/w$each.err" &
done
wait
cat "$folder"/w?.err >&2
[ "$(cat "$folder/w0.out")" = "Paris 3" ]
grep -q 'book.xlsx: it holds a zip archive' "$folder"/w?.err

for number in 1 2 4; do
    if attempt "$number"; then
        cat "$folder"/input/* | tr ' ' '\n' | LC_ALL=C sort | uniq -c |
            awk '{ print $2, $1 }' | LC_ALL=C sort >"$folder/expected"
        for name in anna bert carl; do
            LC_ALL=C sort "$folder/$name.out" | cmp - "$folder/expected"
        done
        tail -n 1 "$folder/expected"
        exit 0
    fi
    cat "$folder"/*.err >&2
done
exit 1
