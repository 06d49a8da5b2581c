#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# Whoever leads, each step is done once and in order, and an old leader is refused:
# 12_leader.sh BINARY.
set -eu
said=$("$1")
echo "$said"
test "$(echo "$said" | sed -n 's/.* does step //p' | tr '\n' ' ')" = "1 2 3 4 5 6 7 8 9 10 11 12 "
test "$(echo "$said" | sed -n 's/ does step .*//p' | sort -u | wc -l)" -ge 3
test "$(echo "$said" | grep -c 'is refused step 9')" -eq 1
