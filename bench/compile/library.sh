# SPDX-License-Identifier: Apache-2.0
# The rows of joinery::compiled, for bench/compile/run. Each program is built in three modes: the
# header-only one of release 0.9, today's header-only, and today's with the library.

modes=(release header-only compiled)
if [ -n "$only_seconds" ]; then modes=(header-only compiled); fi
examples=(01_shared_struct:0.45 14_log_analytics:0.33 15_shards:0.4) # with their bars
mapfile -t archives < <(basename -s .ipp include/compiled/*.ipp)

# has_release: unpacks release 0.9 into $release, or fails if the git history lacks it.
release=$scratch/0.9
has_release() {
    if [ -d "$release/include" ]; then return; fi
    if ! git cat-file -e 630aeaba 2>/dev/null; then
        echo "Some rows need release 0.9, commit 630aeaba, in the git history" >&2
        return 1
    fi
    mkdir "$release"
    git archive 630aeaba include examples bench | tar -x -C "$release"
}

# timed <name> <command>...: adds the command's CPU seconds to the rounds of that name.
timed() {
    command time -a -o "$scratch/$1.rounds" -f '%U %S' "${@:2}"
}
# median <name>
median() {
    awk '{ print $1 + $2 }' "$scratch/$1.rounds" | sort -n |
        awk '{ all[NR] = $1 } END { print all[int(NR / 2) + 1] }'
}
# sum_of <name>...: the sum of their medians
sum_of() {
    local name
    for name in "$@"; do median "$name"; done | awk '{ sum += $1 } END { print sum }'
}
# over <row> <bar> <name of the base> <name>...: reports the sum of the others over the base.
over() {
    local base sum
    base=$(median "$3")
    sum=$(sum_of "${@:4}")
    report "$1" "$(awk "BEGIN { print $sum / $base }")" x "$2" "($sum s, 0.9: $base s)"
}

# build <compiler> <optimisation> <mode> <source>: the object <compiler>.<mode>.<stem>.o
# The release's modes take its own version of a source of the checkout.
build() {
    local name source=$4 flags=(-Iinclude)
    name=$1.$3.$(basename "$4" .cpp)
    case "$3" in
        release) flags=("-I$release/include") ;;
        release-compiled) flags=("-I$release/include" -DJOINERY_COMPILED) ;;
        compiled) flags+=(-DJOINERY_COMPILED) ;;
        archive) flags+=(-DJOINERY_COMPILED -fPIC) ;;
    esac
    if [[ $3 == release* && $source != /* ]]; then source=$release/$source; fi
    if [ "$2" != -O0 ]; then flags+=(-DNDEBUG); fi
    timed "$name" "$1" -std=c++23 "$2" "${flags[@]}" -c "$source" -o "$scratch/$name.o"
}
# build_all <compiler> <optimisation>: each line of the input has a mode and a source.
build_all() {
    export -f build timed
    scratch=$scratch release=$release \
        xargs -L 1 -P "${JOBS:-1}" bash -c 'build "$@"' - "$1" "$2"
}

# seconds_rows <compiler> <optimisation>
seconds_rows() {
    local each stem row="$1 $2: CPU seconds of"
    for each in "${examples[@]}"; do
        stem=${each%:*}
        report "$row example ${stem%%_*} header-only" "$(median "$1.header-only.$stem")" s null ""
        report "$row example ${stem%%_*} with the library" "$(median "$1.compiled.$stem")" s null ""
    done
    report "$row the archives of example 01" "$(sum_of "$1".archive.{gossip,host})" s null ""
    report "$row all archives" "$(sum_of "${archives[@]/#/$1.archive.}")" s null ""
}

# compile_rows <compiler> <optimisation> <rounds>
compile_rows() {
    local each mode round stem
    for ((round = 0; round < $3; ++round)); do
        for each in "${examples[@]}"; do
            for mode in "${modes[@]}"; do echo "$mode examples/${each%:*}.cpp"; done
        done
        [ -n "$only_seconds" ] || printf "%s $scratch/joinery.cpp\n" release header-only
        printf "archive $scratch/archives/%s.cpp\n" "${archives[@]}"
    done | build_all "$1" "$2"

    seconds_rows "$1" "$2"
    if [ -n "$only_seconds" ]; then return; fi
    for each in "${examples[@]}"; do
        stem=${each%:*}
        over "$1 $2: example ${stem%%_*} with the library" "${each#*:}" "$1".{release,compiled}."$stem"
        over "$1 $2: example ${stem%%_*} header-only" 1.05 "$1".{release,header-only}."$stem"
    done
    over "$1 $2: include <joinery.hpp>, header-only" 1.05 "$1".{release,header-only}.joinery
    over "$1 $2: example 01 and the archives that it needs" 1.5 \
        "$1".{release,compiled}.01_shared_struct "$1".archive.{gossip,host}
    for each in "${archives[@]}"; do echo "  archive $each: $(median "$1.archive.$each") s"; done
}

# run_job <mode>: fails unless its totals are those of the release.
run_job() {
    rm -rf "$scratch/data" "$scratch/$1.output"
    timed "job.$1" "$scratch/$1.aggregate_job" --name one --listen 127.0.0.1:0 \
        --data "$scratch/data" --input "$scratch/sales" --output "$scratch/$1.output" 2>/dev/null
    cmp "$scratch"/{release,"$1"}.output/shard-0/totals.csv
}

# Needs the archives that compile_rows has built with g++.
run_rows() {
    local each mode round
    for each in bench/flink/aggregate_job bench/compile/clusters; do
        printf "%s $each.cpp\n" "${modes[@]}"
    done | build_all g++ -O2
    ar rc "$scratch/library.a" "$scratch"/g++.archive.*.o
    for each in {release,header-only,compiled}.{aggregate_job,clusters}; do
        g++ "$scratch/g++.$each.o" "$scratch/library.a" -o "$scratch/$each" -pthread -lz
    done
    g++ -std=c++23 -O2 -Iinclude bench/flink/generate.cpp -o "$scratch/generate"
    "$scratch/generate" "$scratch/sales" 20000000 1000 spread

    for ((round = 0; round < 2 * rounds + 1; ++round)); do
        for mode in "${modes[@]}"; do
            run_job "$mode"
            for each in replicas shards; do timed "$each.$mode" "$scratch/$mode.clusters" "$each"; done
        done
    done
    for each in job replicas shards; do
        for mode in header-only compiled; do
            over "run time of the $each, $mode" 1.03 "$each".{release,"$mode"}
        done
    done
}

library_rows() {
    local each
    [ -n "$only_seconds" ] || has_release || return 0
    mkdir "$scratch/archives"
    for each in "${archives[@]}"; do
        echo "#include <compiled/$each.ipp>" > "$scratch/archives/$each.cpp"
    done
    compile_rows clang++ -O0 "$rounds"
    compile_rows g++ -O2 1 # a round takes a quarter of an hour
    [ -n "$only_seconds" ] || run_rows
}
