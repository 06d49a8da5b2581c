#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Usage: tests.sh checker|demo|faults FOLDER_OF_THE_PROGRAMS
set -euo pipefail
programs=$2
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT

fail() {
    echo "FAILED: $1" >&2
    cat "$work/out" >&2
    exit 1
}
# expect STATUS TEXT COMMAND...
expect() {
    local status=0
    "${@:3}" >"$work/out" 2>&1 || status=$?
    [ "$status" -eq "$1" ] || fail "status $status, not $1, of ${*:3}"
    grep -q -- "$2" "$work/out" || fail "no '$2' from ${*:3}"
}

# The counts 1 to 20 are done, 21 and 22 are unknown, and only 21 has run; 23 is refused.
right_history() {
    local id member ledger="21 $(seq -s ' ' 1 21) 24"
    for id in $(seq 1 23); do echo "0 invoke $id s count 0"; done
    for id in $(seq 1 20); do echo "0 done $id"; done
    printf '0 %s\n' "unknown 21" "unknown 22" "refused 23" "invoke 24 s note 0" "done 24"
    for id in 1 2 3; do printf '0 %s\n' "invoke 3$id s read $id" "done 3$id 1 $id"; done
    printf '0 %s\n' "invoke 40 s final 0" "done 40 $ledger"
    for member in a b c d; do printf '0 %s\n' "member $member" "owners $member s a b c"; done
    for member in a b c; do echo "0 copy $member s 77 $ledger"; done
}
# doctored SED_SCRIPT STATUS TEXT
doctored() {
    sed "$1" "$work/right" >"$work/doctored"
    echo "$1"
    expect "$2" "$3" "$programs/shards_check" "$work/doctored"
}

checker() {
    right_history >"$work/right"
    doctored '' 0 '21 acknowledged writes, 3 reads'
    doctored 's/unknown 21/done 21/; s/unknown 22/refused 22/' 0 '22 acknowledged'
    doctored 's/unknown 22/done 22/' 1 'FAILED  no acknowledged write is lost'
    doctored '/copy b/s/ 24$//' 1 "FAILED  no acknowledged write is lost.*b's copy"
    doctored '/done 40/s/ 24$//' 1 'FAILED  no acknowledged write is lost.*final read'
    doctored 's/ 21 1 2 / 20 1 2 /' 1 'FAILED  no acknowledged write is lost.*total'
    doctored 's/ 21 1 2 / 22 1 2 /' 1 'FAILED  no write is applied twice.*total'
    doctored 's/ 21 1 2 / 22 1 2 /; 1i 0 fault disk-loss' 0 '21 acknowledged'
    doctored 's/ 21 1 2 / 23 1 2 /; 1i 0 fault disk-loss' 1 'FAILED  no write is applied twice.*total'
    doctored 's/ 21 1 2 / 22 1 1 2 /' 1 'FAILED  no write is applied twice.*call 1 '
    doctored 's/done 31 1 1/done 31 2 1 1/' 1 'FAILED  no write is applied twice.*call 31'
    doctored 's/unknown 21/refused 21/' 1 'FAILED  no refused write'
    doctored 's/done 31 1 1/done 31 2 1 23/' 1 'FAILED  no refused write'
    doctored '/copy/s/$/ 99/' 1 'FAILED  nothing is there'
    doctored 's/invoke 21 s/invoke 21 t/' 1 'FAILED  nothing is there'
    doctored 's/done 31 1 1/& 25/; $a0 invoke 25 s note 0' 1 'FAILED  nothing is there'
    doctored 's/done 32 1 2/done 32 1 1/' 1 'FAILED  a read with a token'
    doctored '/copy c/d' 1 'FAILED  each space is on exactly'
    doctored '/copy c/d; s/a b c$/a b/' 1 'FAILED  each space is on exactly'
    doctored '/copy/d' 1 'FAILED  each space is on exactly'
    doctored '/copy c/{p; s/copy c/copy d/}' 1 'FAILED  each space is on exactly'
    doctored 's/owners d s a b c/owners d s a b d/' 1 'FAILED  each space is on exactly'
    doctored '/copy c/s/77/78/' 1 'FAILED  the copies'
    doctored '/copy/s/ 21 1 / 22 22 1 /' 1 'FAILED  the copies'
    doctored '/unknown 22/d' 1 'FAILED  each call ends once'
    doctored '/unknown 22/p' 1 'FAILED  each call ends once'
    doctored 's/done 40.*/refused 40/' 1 'FAILED  each call ends once.*final read'
    doctored 's/done \([12]\)$/unknown \1/' 1 'FAILED  the run did real work'
    doctored 's/done 31.*/refused 31/' 1 'FAILED  the run did real work'
    doctored d 1 'FAILED  the run did real work'
    doctored 's/done 5$/threw 5/' 2 "doctored:28: there is no 'threw'"
    doctored '/copy a/s/$/ x/' 2 'an id is not a number'
    doctored '/invoke 7 /d' 2 'there is no such call'
    expect 2 usage "$programs/shards_check" "$work/missing"
}

# Neither a file nor a process of the runs in $TMPDIR is left.
expect_clean() {
    [ -z "$(ls "$TMPDIR")" ] || fail "left behind: $(ls "$TMPDIR")"
    echo "$TMPDIR/" >"$work/pattern"
    if grep -qsaFf "$work/pattern" /proc/[0-9]*/cmdline; then fail "a member still runs"; fi
}
# Interrupts the command once its members run.
expect_clean_interruption() {
    local status=0
    "$@" >"$work/out" 2>&1 &
    until compgen -G "$TMPDIR/*/disks/m5" >/dev/null; do
        kill -0 $! || fail "$* has ended"
        sleep 0.1
    done
    kill -INT $!
    wait $! || status=$?
    [ "$status" -eq 2 ] || fail "status $status after SIGINT"
    expect_clean
}

demo() {
    export TMPDIR=$work/runs
    mkdir "$TMPDIR"
    expect 2 'unknown option --nodes' "$programs/shards_demo" --nodes 3
    expect 0 'Every acknowledged write is there' \
        "$programs/shards_demo" --small --seconds 2 --status </dev/null
    grep -q 'm6: http://127.0.0.1:[1-9]' "$work/out" || fail "no status page"
    expect_clean
    expect_clean_interruption "$programs/shards_demo" --small
}

faults() {
    expect 2 'need at least' "$programs/shards_faults" --runs 0
    expect 2 'cannot run' "$programs/shards_faults" --member "$work/missing"
    expect 0 '4 of 4 runs passed' "$programs/shards_faults" --runs 4 # keeps a run that fails
    cat "$work/out"
    export TMPDIR=$work/runs
    mkdir "$TMPDIR"
    expect_clean_interruption "$programs/shards_faults" --runs 2
    expect 1 'has ended with status 1' "$programs/shards_faults" --member "$(type -P false)"
}

"$1"
