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
counts() {
    local id ledger="21 $(seq -s ' ' 1 21) 24 ; ; $(seq -s ' ; ' 1 21) ; 24"
    for id in $(seq 1 23); do echo "invoke $id s count 0 a"; done
    for id in $(seq 1 20); do echo "done $id current T"; done
    printf '%s\n' "unknown 21 timeout" "unknown 22 killed" "refused 23 overloaded" \
        "invoke 24 s note 0 a" "done 24 current T"
    for id in 1 2 3; do
        printf '%s\n' "invoke 3$id s read $id b" "done 3$id complete T 1 $id ; ; $id"
    done
    ending 40 s "$ledger"
}
# The remove 54 sees the add 50 of item 0, but not 52. The clear 55 sees the add 51 of item 1.
edits() {
    cat <<'TEXT'
invoke 50 u add 0 a
done 50 current T
invoke 51 u add 0 a
invoke 60 u read 0 a
done 51 current T
done 60 current T 1 50 ; 0 ; 50
invoke 52 u add 0 a
done 52 partial T
invoke 54 u remove 60 b
done 54 current T
invoke 61 u read 54 c
done 61 current T 2 50 54 ; ; 50 ; 54 50
invoke 55 u clear 51 c
done 55 current T
invoke 56 u note 60 b
done 56 current T
killed c
invoke 62 u read 0 c
done 62 current T 0 ;
invoke 63 u read 56 d
done 63 current T 1 50 56 ; 0 ; 50 ; 56
invoke 64 u read 61 d
refused 64 behind_token
TEXT
    ending 70 u '5 50 51 52 54 55 56 ; 0 ; 50 ; 51 50 ; 52 ; 54 50 ; 55 51 54 ; 56'
}
# ending ID SPACE LEDGER
ending() {
    local member
    printf '%s\n' "invoke $1 $2 final 0 a" "done $1 current T $3"
    for member in a b c d; do printf '%s\n' "member $member" "owners $member $2 a b c"; done
    for member in a b c; do echo "copy $member $2 77 $3"; done
}
# doctored SED_SCRIPT STATUS TEXT
doctored() {
    sed "$1" "$work/right" >"$work/doctored"
    echo "$1"
    expect "$2" "$3" "$programs/shards_check" "$work/doctored"
}

doctored_states() {
    doctored 's/ 21 1 2 / 20 1 2 /' 1 'FAILED  no write is there in part.*total'
    doctored 's/ 21 1 2 / 22 1 2 /' 1 'FAILED  no write is there in part.*total'
    doctored 's/ 21 1 2 / 22 1 2 /; 1i 0 fault disk-loss' 1 'FAILED  no write is there in part'
    doctored '/done 31/s/T 1/T 2/' 1 'FAILED  no write is there in part.*call 31'
    doctored '/done 63/s/ ; 56//' 1 'FAILED  no write is there in part.*56 in call 63'
    doctored '/done 60/s/$/ ; 56/' 1 'FAILED  no write is there in part.*56 in call 60'
    doctored '/done 61/s/54 50$/54/' 1 'FAILED  no write is applied twice.*traces of call 54'
    doctored '/done 62/s/T.*/T 1 51 ; 1 ; 51 50/' 1 'FAILED  a write is there only.*51 in call 62'
    doctored 's/; 21 ;/; 21 22 ;/; 1i 0 fault disk-loss' 1 'FAILED  a write is there only'
    doctored '/done 61/s/; ;/; 0 ;/' 1 'FAILED  a set has.*call 61'
    doctored '/done 60/s/; 0 ;/; ;/' 1 'FAILED  a set has.*call 60'
    doctored '/copy b u/s/; 0 ;/; 0 1 ;/' 1 "FAILED  a set has.*b's copy"
    doctored '/copy b u/s/; 0 ;/; ;/' 1 "FAILED  a set has.*b's copy"
    doctored 's/; 51 50 ;/; 51 50 52 ;/' 1 'FAILED  a set has.*call 70'
    doctored 's/; 51 50 ;/; 51 50 52 ;/; s/u clear/u remove/' 0 'ok      a set has'
}
doctored_orders() {
    doctored '/done 32/s/T.*/T 1 1 ; ; 1/' 1 'FAILED  a call with a token.*32 after call 2'
    doctored 's/62 u read 0/62 u read 60/' 1 'FAILED  a call with a token.*62 after call 60'
    doctored 's/; 54 50/; 54/' 1 'FAILED  a call with a token.*54 after call 60'
    doctored 's/clear 51/clear 52/; s/done 55.*/unknown 55 timeout/' 1 'FAILED  a call with a token'
    doctored '/done 61/s/T.*/T 1 54 ; ; 54 50/' 1 'FAILED  a call with a token.*61 after call 54'
    doctored '/done 63/s/T.*/T 0 56 ; ; 56/' 1 'FAILED  a call with a token.*63 after call 56'
    doctored 's/52 partial/52 current/' 1 'FAILED  a current call.*52 after call 51'
    doctored 's/32 complete/32 current/' 1 'FAILED  a current call.*32 after call 31'
    doctored 's/; 55 51 54/; 55 51/' 1 'FAILED  a current call.*55 after call 61'
    doctored 's/read 56 d/read 56 b/' 1 'FAILED  a current call.*63 after call 54'
    doctored '/killed c/d' 1 'FAILED  a current call.*62 after call 55'
    doctored 's/64 u read 61/64 u read 0/' 1 'FAILED  only a call with a token'
}
checker() {
    { counts; edits; } | sed 's/^/0 /' >"$work/right"
    doctored '' 0 '27 acknowledged writes, 2 removes and clears, 5 reads with a token, 2 calls'
    doctored_states
    doctored_orders
    doctored 's/unknown 21/done 21/; s/unknown 22/refused 22/' 0 '28 acknowledged'
    doctored 's/unknown 22/done 22/' 1 'FAILED  no acknowledged write is lost'
    doctored '/copy b/s/ 24 ;/ ;/' 1 "FAILED  no acknowledged write is lost.*b's copy"
    doctored '/done 40/s/ 24 ;/ ;/' 1 'FAILED  no acknowledged write is lost.*final read'
    doctored 's/ 21 1 2 / 22 1 1 2 /' 1 'FAILED  no write is applied twice.*call 1 '
    doctored '/done 31/s/T 1 1/T 2 1 1/' 1 'FAILED  no write is applied twice.*call 31'
    doctored 's/unknown 21/refused 21/' 1 'FAILED  no refused write'
    doctored '/done 31/s/T 1 1/T 2 1 23/' 1 'FAILED  no refused write'
    doctored '/copy/s/;/99 ;/' 1 'FAILED  nothing is there'
    doctored 's/invoke 21 s/invoke 21 t/' 1 'FAILED  nothing is there'
    doctored '/done 31/s/;/25 ;/; $a0 invoke 25 s note 0 a' 1 'FAILED  nothing is there'
    doctored '/copy c/d' 1 'FAILED  each space is on exactly'
    doctored '/copy c/d; s/a b c$/a b/' 1 'FAILED  each space is on exactly'
    doctored '/copy/d' 1 'FAILED  each space is on exactly'
    doctored '/copy c/{p; s/copy c/copy d/}' 1 'FAILED  each space is on exactly'
    doctored 's/owners d s a b c/owners d s a b d/' 1 'FAILED  each space is on exactly'
    doctored '/copy c/s/77/78/' 1 'FAILED  the copies'
    doctored '/copy/s/ 21 1 / 22 22 1 /' 1 'FAILED  the copies'
    doctored '/unknown 22/d' 1 'FAILED  each call ends once'
    doctored '/unknown 22/p' 1 'FAILED  each call ends once'
    doctored 's/done 40.*/refused 40 timeout/' 1 'FAILED  each call ends once.*final read'
    doctored 's/done \([1-8]\) /unknown \1 /' 1 'FAILED  the run did real work'
    doctored 's/done \(5[45]\) /unknown \1 /' 1 'FAILED  the run did real work'
    doctored 's/done \(3[123]\) /refused \1 /' 1 'FAILED  the run did real work'
    doctored d 1 'FAILED  the run did real work'
    doctored 's/done 5 /threw 5 /' 2 "doctored:28: there is no 'threw'"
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
    grep -q " [1-9][0-9]* calls with a read's token" "$work/out" || fail "no token of a read"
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
