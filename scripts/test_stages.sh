# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash
# The stages and groups of scripts/test, which sources this file and has the functions it calls.
# Each is test_<name>, after build_<name> if there is one.

# optional_setup <mode>: without it tests are skipped.
optional_setup() { run scripts/setup "$1" || record skipped 0 "scripts/setup $1" "it failed"; }

# With --ci and --all, tests that talk to a server have one.
test_setup() {
    if [ "${stages[*]}" = "setup quick" ]; then setup --quick; return; fi
    setup --test || return 1
    if [ "$is_ci" = ON ]; then
        optional_setup --examples
    elif [ "${stages[*]}" = "${all_stages[*]}" ]; then
        optional_setup --examples
        optional_setup --docs
    fi
}

build_quick() { configure quick quick -DJOINERY_SLOW_TESTS=OFF && compile quick all; }
test_quick() { tests quick -LE "headers|tidy"; }

build_programs() { configure programs programs && compile programs all; }
test_programs() {
    check "what scripts/setup says about tools" python3 -B tests/portable/setup_test.py
    tests programs -LE "headers|tidy"
}

build_threads() { configure threads threads && compile threads all; }
test_threads() {
    calm_addresses
    tests threads
}

# build_sanitized <target> <cmake arguments>...
build_sanitized() {
    configure clang clang -DJOINERY_FUZZ=ON -DJOINERY_EXAMPLES=OFF "${@:2}" &&
        compile clang "$1"
}
build_clang() { build_sanitized all -DJOINERY_FUZZ_CORES=OFF; }
test_clang() {
    calm_addresses
    # The cluster is paced by the clock; its parts are tested by the other tests. ASan's fake stack,
    # with which it finds a use after return, is small enough to stay in the cache.
    # UBSan's traps get a stack trace too.
    local options=max_uar_stack_size_log=16:handle_sigill=1
    # Stack traces of allocations are slow. With fewer than two frames, ASan reports no leak.
    if [ "$is_ci" = ON ]; then options+=:malloc_context_size=2; fi
    ASAN_OPTIONS=$options:${ASAN_OPTIONS:-} UBSAN_OPTIONS=print_stacktrace=1 tests clang -LE cluster
}

configure_release() { configure release release -DJOINERY_TEST_PART=generated "$@"; }
build_release() { configure_release -DJOINERY_EXAMPLES=OFF && compile release all; }
test_release() { tests release; }

# The test headers.linked_build has one large unit, so it is built beside headers.compiled.
build_headers() { configure programs programs; }
test_headers() { GLIBC_TUNABLES=$huge_pages tests programs -L "headers|tidy"; }

# configure_group <mode of scripts/setup>: these groups are in the build of the stage programs.
configure_group() { setup --test && optional_setup "$1" && configure programs programs; }

build_packages() { configure_group --examples; }
test_packages() { tests programs -L package; }

build_misuse() { configure_group --test; }
test_misuse() { tests programs -L misuse; }

build_proofs() { configure_group --examples && compile programs tests/proofs/all; }
test_proofs() { tests programs -L proofs; }

build_deploy() { configure_group --examples && compile programs tests/deploy/all; }
test_deploy() { tests programs -L deploy; }

build_site() { configure_group --docs; }
test_site() { tests programs -R '^docs[.]site$'; }

build_macos() { configure_group --examples; }
test_macos() { tests programs -R '^headers[.]macos$'; }

build_bench() { configure_group --examples; }
test_bench() { GLIBC_TUNABLES=$huge_pages tests programs -R '^headers[.]bench$'; }

build_long() {
    configure release release -DJOINERY_TEST_TIMEOUT=36000 -DJOINERY_TEST_PART=all \
        -DJOINERY_EXAMPLES=ON -DJOINERY_BROKER=OFF && compile release all
}
test_long() {
    JOINERY_LONG=10 JOINERY_DEPTH=7 tests release -LE "headers|package|style"
    configure release release -UJOINERY_TEST_TIMEOUT
}

build_compiler() {
    configure compiler release "-DCMAKE_CXX_COMPILER=$compiler" && compile compiler all
}
test_compiler() { tests compiler -LE "package|style"; }

build_coverage() {
    configure coverage release -DCMAKE_CXX_FLAGS=--coverage -DJOINERY_CASES_DIVISOR=100 &&
        compile coverage all
}
# Each line counts once, however many instantiations it has.
test_coverage() {
    tests coverage -LE "headers|package|style|cluster"
    if [ "$(count failed)" -ne 0 ]; then return 1; fi
    find "$PWD/build/coverage" -name '*.gcda' -print0 | xargs -0 gcov -t -r -s "$PWD" 2>/dev/null |
        awk -F: -f scripts/coverage.awk
}

# fuzz_one <folder> <target> <seconds>: new inputs and failures go to found/<target>.
fuzz_one() {
    local found="$1/found/$2" log="$1/found/$2.log" kept="tests/fuzz/corpus/$2" folders
    mkdir -p "$found/inputs"
    folders=("$found/inputs" "$1/seeds/$2")
    if [ -d "$kept" ]; then folders+=("$kept"); fi
    if "$1/joinery_fuzz_$2" -max_total_time="$3" -timeout=60 -max_len=4096 \
        -artifact_prefix="$found/failed-" "${folders[@]}" >"$log" 2>&1; then
        echo "$2: $(grep -E '^#[0-9]+.DONE' "$log" | tail -n 1)"
    else
        echo "$2: FAILED, see $log and $found/failed-*" >&2
        return 1
    fi
}

build_fuzz() { build_sanitized joinery_fuzz_all -DJOINERY_FUZZ_CORES=ON; }
test_fuzz() {
    local folder=build/clang/tests/fuzz targets each
    calm_addresses
    run "${around[@]}" "$folder/joinery_fuzz_seeds" "$folder/seeds" ||
        { broken "writing the seeds"; return 1; }
    mapfile -t targets <"$folder/targets.txt"
    each=$((fuzz_seconds * jobs / ${#targets[@]} + 1))
    export -f fuzz_one
    check "fuzzing" "${around[@]}" xargs -a "$folder/targets.txt" -P "$jobs" -I{} \
        bash -c "fuzz_one $folder {} $each"
}

# on_platforms <platform of tests/portable>...: after one has failed, the others still run.
on_platforms() {
    local name
    for name in "$@"; do
        run cmake -S tests/portable -B "build/portable-$name" -G Ninja "-DPLATFORM=$name" ||
            { broken "configuring build/portable-$name"; continue; }
        compile "portable-$name" all && tests "portable-$name"
    done
}

test_big_endian() { setup --big-endian && on_platforms s390x; }
test_portable() { setup --portable && on_platforms 32-bit libc++ arm64 musl windows wasm; }

# Nothing relies on a program that scripts/setup neither asks for nor installs.
test_bare() {
    setup --bare || return 1
    check "the README's commands on a bare system" scripts/bare
}

# The example shares the library of the release stage.
build_broker_example() {
    configure_release -DJOINERY_EXAMPLES=ON -DJOINERY_BROKER=ON && compile release broker
}

# over_broker <seed>...
over_broker() {
    local seed
    for seed in "$@"; do
        check "broker, seed $seed" build/release/examples/broker/broker_demo --seed "$seed" \
            include docs
    done
}

build_broker() { setup --test && setup --examples && build_broker_example; }
test_broker() { over_broker 1 2 3; }

# check_with_java <what> <command>...: where setup could fetch the tools of Java, Maven can fetch
# Flink.
check_with_java() {
    if [ -d build/java-style ] && command -v javac >/dev/null; then
        check "$@"
    else
        record skipped 0 "$1" "needs Java 25, Maven 3.10 and its packages"
    fi
}

build_flink() { setup --test && optional_setup --examples; }
test_flink() {
    check_with_java "jobs inside Flink" env "CXX=$PWD/scripts/clang++" bindings/flink/test
}

has_broker=
build_servers() {
    if [ "$is_ci" = ON ]; then return 0; fi
    if ! run scripts/setup --examples; then
        record skipped 0 "examples/demos/broker" "no broker can be installed"
    elif build_broker_example; then
        has_broker=yes
    fi
}
test_servers() {
    check_with_java "the style of Java" scripts/java-style
    if [ "$is_ci" = ON ]; then return 0; fi
    if [ -n "$has_broker" ]; then over_broker 1 2; fi
    test_flink
}
