#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# gdb shows the values of a program as expected.txt has them: show.sh GDB PROGRAM
set -eu
here=$(dirname "$0")
DEBUGINFOD_URLS='' "$1" -q -nx -batch -x "$here/../../scripts/joinery-gdb.py" \
    -ex 'set print elements 4' -ex 'break -qualified look' \
    -ex run -ex up -ex 'info locals' "$2" |
    sed -n '/^few = /,/^names = /p' | diff "$here/expected.txt" -
