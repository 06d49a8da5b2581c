#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Usage: planted.sh FOLDER_OF_THE_PROGRAMS [OPTION OF shards_faults...]
# Plants bugs in a copy of the headers, builds one member in which $PLANTED switches each on, and
# fails unless the checker names the rule that each breaks.
set -euo pipefail
programs=$(realpath "$1")
options=("${@:2}")
cd "$(dirname "${BASH_SOURCE[0]}")/../../.."
TMPDIR=$(mktemp -d)
export TMPDIR
trap 'rm -rf "$TMPDIR"' EXIT
cp -r include "$TMPDIR/"

bugs=()
declare -A breaks
# plant BUG RULE FILE TEXT REPLACEMENT: in the replacement, BUG is true while the bug is on.
plant() {
    local file=$TMPDIR/include/shards/$3 code
    code=$(<"$file")
    if [[ "$code" != *"$4"* ]]; then echo "$3 no longer has: $4" >&2; exit 2; fi
    printf '%s\n' "${code/"$4"/"${5//BUG/planted(\"$1\")}"}" >"$file"
    bugs+=("$1")
    breaks[$1]=$2
}
plant acknowledges-before-the-disk 'no acknowledged write is lost' detail/peers.hpp \
    '.held, {log_.end(),' '.held, {BUG ? 0 : log_.end(),'
plant retries-elsewhere 'no write is applied twice' detail/router.hpp \
    'else if (its.of->is_repeatable)' 'else if (its.of->is_repeatable || BUG)'
plant refuses-in-doubt 'no refused write is applied' detail/router.hpp \
    'is_in_doubt ? outcome::unknown' 'is_in_doubt && !BUG ? outcome::unknown'
plant ignores-the-token 'a call with a token sees' node.hpp \
    '.after = how.after' '.after = BUG ? token{} : how.after'
plant gives-reads-no-token 'a call with a token sees' detail/queries.hpp \
    'result.written = token_of(' 'if (!BUG) result.written = token_of('
plant pushes-out-of-order 'a write is there only with all' detail/coordinator.hpp \
    'made.needs = needs_of(' 'if (!BUG) made.needs = needs_of('
plant forgets-its-calls 'a current call sees' detail/router.hpp \
    'sessions_.record(' 'if (!BUG) sessions_.record('

cat >"$TMPDIR/planted.hpp" <<'TEXT'
#include <cstdlib>
#include <string_view>
inline bool planted(std::string_view bug) {
    static const std::string_view chosen = std::getenv("PLANTED");
    return bug == chosen;
}
TEXT
"${CXX:-c++}" -std=c++20 -pthread -DASIO_STANDALONE -I"$TMPDIR/include" \
    -include "$TMPDIR/planted.hpp" examples/demos/shards/member.cpp -o "$TMPDIR/member"

status=0
for bug in "${bugs[@]}"; do
    PLANTED=$bug "$programs/shards_faults" --member "$TMPDIR/member" --runs 8 --jobs 8 \
        "${options[@]}" >"$TMPDIR/out" || true
    found=$(grep -c "FAILED  ${breaks[$bug]}" "$TMPDIR/out") || status=1
    echo "$bug: '${breaks[$bug]}' fails in $found of $(grep -c '^seed' "$TMPDIR/out") runs"
done
exit "$status"
