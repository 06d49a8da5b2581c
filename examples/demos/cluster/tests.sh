#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Usage: tests.sh small|rescale|notes|one_file|empty|refusals|restore DIRECTORY_OF_THE_PROGRAMS
set -euo pipefail

programs=$2
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT

# About 2 MB in 120 files below two folders: few words, an empty file, one without a last newline,
# bytes that are no text, a word of 200 letters, UTF-16, a link to a file and one that leads nowhere.
make_input() {
    mkdir -p "$work/input/deep/deeper"
    awk -v folder="$work/input" 'BEGIN {
        srand(7)
        for (file = 0; file < 120; file++) {
            path = folder (file % 2 ? "/deep/" : "/deep/deeper/") "file " file ".txt"
            lines = 100 + int(rand() * 500)
            for (line = 0; line < lines; line++) {
                text = ""
                for (word = 0; word < 7; word++) text = text "w" int(rand() * rand() * 3000) ", "
                print text > path
            }
            close(path)
        }
    }'
    : >"$work/input/empty"
    printf 'no newline at the end' >"$work/input/cut"
    printf 'caf\303\251 \000 \377word\r\n' >"$work/input/bytes"
    printf 'caf\303\251\r\n%0200d\r\342\200\234end\342\200\235' 0 >"$work/input/lines"
    printf '\377\376c\000a\000f\000\351\000\n\000' >"$work/input/wide"
    ln -s ../cut "$work/input/deep/link"
    ln -s nowhere "$work/input/deep/nowhere"
    ln -s .. "$work/input/deep/loop"
}

small() {
    make_input
    for seed in 1 2; do
        "$programs/cluster_demo" --seed "$seed" --rate 400000 "$work/input" | tee "$work/$seed.txt"
        grep -q '1 file is unreadable in both' "$work/$seed.txt"
        grep -q 'SIGKILL' "$work/$seed.txt"
    done
}

# Five workers become eight.
rescale() {
    make_input
    "$programs/cluster_demo" --rescale --seed 1 --rate 400000 "$work/input" | tee "$work/said.txt"
    grep -q 'PLACED    8 workers count now' "$work/said.txt"
}

# says PATTERN: a line of the last output has it.
says() {
    if ! grep -q -- "$1" "$work/said.txt"; then
        echo "the output has no '$1'"
        exit 1
    fi
}

# A few short notes saved in several ways are counted as one text, with kills.
notes() {
    local text='Gr\303\274\303\237e aus Z\303\274rich\n'
    mkdir "$work/input"
    printf "$text" >"$work/input/utf-8"
    printf "\357\273\277$text" >"$work/input/marked"
    printf "${text%??}\r\n" >"$work/input/windows"
    printf '\377\376G\000r\000\n\000' >"$work/input/utf-16"
    printf "$text" | gzip >"$work/input/packed.gz"
    printf 'Gr\374\337e aus Z\374rich' >"$work/input/old"
    printf '\211PNG\r\n\032\n\000\000' >"$work/input/picture"
    "$programs/cluster_demo" "$work/input" 2>&1 | tee "$work/said.txt"
    for name in old picture utf-16; do
        says "Left out, for not being UTF-8 text: .*$work/input/$name"
    done
    says ' 4  Zürich$'
    says ' 4  Grüße$'
    says 'SIGKILL'
}

# One file is input enough. All partitions but its own are empty.
one_file() {
    seq -f 'line %g of one file' 2000 >"$work/file"
    "$programs/cluster_demo" --rate 20000 "$work/file" 2>&1 | tee "$work/said.txt"
    says 'SIGKILL'
    says '2000  file$'
}

# Five workers find nothing in an empty directory, and agree on it.
empty() {
    mkdir "$work/input"
    "$programs/cluster_demo" "$work/input" 2>&1 | tee "$work/said.txt"
    says 'has counted 0 words'
    says 'SIGKILL'
}

# The arguments after the expected text must end with status 2 and say it.
refuses() {
    local expected=$1 status=0
    shift
    "$@" >"$work/said.txt" 2>&1 </dev/null || status=$?
    if [ "$status" -ne 2 ] || ! grep -qF -- "$expected" "$work/said.txt"; then
        echo "status $status instead of 2 and '$expected': $*"
        cat "$work/said.txt"
        exit 1
    fi
}

refusals() {
    local demo=$programs/cluster_demo worker=$programs/cluster_worker
    mkdir "$work/tiny" "$work/closed"
    echo "a few words" >"$work/tiny/file"
    refuses "which directory" "$demo"
    refuses "unknown option --sede" "$demo" --sede 3 "$work/tiny"
    refuses "--nodes needs at least 3" "$demo" --nodes 2 "$work/tiny"
    refuses "needs a number" "$demo" --rate fast "$work/tiny"
    refuses "cannot list the directory $work/none" "$demo" "$work/none"
    refuses "no certificate" "$worker" --restore "$work/tiny" --out "$work/out"
    refuses "$work/tiny/file/x" "$worker" --name a --store "$work/tiny/file/x" "$work/tiny"
    chmod 0 "$work/closed"
    if ! ls "$work/closed" >/dev/null 2>&1; then # root may list it all the same
        refuses "cannot list the directory $work/closed: Permission denied" "$demo" "$work/closed"
    fi

    coproc holder { exec "$worker" --name holder --store "$work/holder" --hold 1 "$work/tiny"; }
    read -r line <&"${holder[0]}"
    port=${line#*address=*:}
    port=${port%% *}
    refuses "cannot have 127.0.0.1:$port: Address already in use" \
        "$worker" --name late --store "$work/late" --port "$port" "$work/tiny"
    # The input may be a terminal that others use: the worker leaves it blocking.
    flags=$(sed -n 's/^flags:\s*//p' "/proc/$holder_PID/fdinfo/0")
    if ((8#$flags & 8#4000)); then
        echo "the worker has made its input non-blocking"
        exit 1
    fi
    refuses "another process uses" "$worker" --restore "$work/holder" --out "$work/out"
    echo stop >&"${holder[1]}"
    wait "$holder_PID"
}

# What one worker has stored is restored alone. Options that older programs had are still taken.
restore() {
    make_input
    "$programs/cluster_worker" --name one --store "$work/one" --fresh --relay-bytes 1000000 \
        --partitions 3 --epochs 5 --record-bytes 1000 "$work/input" < <(sleep 60) >"$work/said.txt"
    says '^finished digest='
    "$programs/cluster_worker" --restore "$work/one" --out "$work/restored" >"$work/said.txt"
    says '^restored partitions=3 digest='
    "$programs/cluster_sequential" "$work/right" 3 "$work/input"
    for each in restored right; do
        grep -vE '^(window|no_text) ' "$work/$each" | LC_ALL=C sort >"$work/$each.sorted"
    done
    cmp "$work/restored.sorted" "$work/right.sorted"
}

"$1"
