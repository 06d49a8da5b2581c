#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Usage: first_set.sh PROGRAM PAGE
# Runs the commands that docs/core/document-set.md shows for its first program, and then some that
# the server must turn down.
set -euo pipefail
program=$(realpath "$1")
shown=$(sed -n '/^```text$/,/^```$/{/^```/!p}' "$2")
folder=$(mktemp -d)
trap 'rm -rf "$folder"' EXIT
cd "$folder"
ln -s "$program" notes

replay() {
    grep '^\$ ' <<<"$1" | while read -r -a words; do
        echo "${words[*]}"
        "${words[@]:1}" 2>&1 || echo "exit $?"
    done | diff <(echo "$1") -
}

replay "$shown"
replay '$ ./notes laptop bert erase shared/shopping
shared/shopping (saved): milk
shared/shopping: the server has denied the erasure
$ ./notes laptop bert write users/anna/forged hello
shared/shopping (saved): milk
users/anna/forged (unsent): hello
users/anna/forged: the server grants no right on this name
$ ./notes laptop anna
this folder belongs to another user; give each one a folder
exit 1
$ ./notes phone anna write users/anna/diary sun
the document was erased
exit 1
$ ./notes phone anna
shared/shopping (saved): milk'
