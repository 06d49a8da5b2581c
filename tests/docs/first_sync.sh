#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Usage: first_sync.sh PROGRAM
# Runs the first program of docs/core/sync.md as three new installs, and as a restored one.
set -euo pipefail
folder=$(mktemp -d)
trap 'rm -rf "$folder"' EXIT
cd "$folder"

expect() { diff <(echo "$1") <("$program" "${@:2}"); }
program=$1
expect "done: 1 items" phone milk
cp -a phone backup
expect "done: 2 items" laptop eggs
expect "done: 3 items" tablet tea
expect "done: 4 items" phone bread
expect "done: 5 items" backup butter
