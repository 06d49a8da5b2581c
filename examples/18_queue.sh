#!/bin/bash
# SPDX-License-Identifier: Apache-2.0
# Runs the example against a Redis of its own: 18_queue.sh BINARY.
set -eu
folder=$(mktemp -d)
host=127.$((100 + ($$ >> 16) % 100)).$((($$ >> 8) % 256)).$((1 + $$ % 250)) # this process's own
redis-server --bind "$host" --port 10918 --protected-mode no --save '' --dir "$folder" \
  > "$folder/log" &
server=$!
trap 'kill "$server"; wait; rm -r "$folder"' EXIT
until grep -qs 'Ready to accept' "$folder/log"; do
  kill -0 "$server"
  sleep 0.05
done
said=$("$1" "$host:10918")
echo "$said"
test "$(echo "$said" | LC_ALL=C sort)" = "broken.png, attempt 1
broken.png, attempt 2
broken.png, attempt 3
cat.png, attempt 1
dead letter: broken.png
dog.png, attempt 1"
