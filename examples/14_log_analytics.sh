#!/bin/bash
# SPDX-License-Identifier: Apache-2.0
# One process of 14_log_analytics follows a rotated log, is killed, and continues with the lines
# that came meanwhile: 14_log_analytics.sh BINARY
set -eu
binary=$1
folder=$(mktemp -d)
worker=
trap '[ -z "$worker" ] || kill -9 "$worker"; rm -rf "$folder"' EXIT
cd "$folder"

# request TIME STATUS BYTES
request() { echo "10.0.0.$3 - - [31/Jan/2024:$1 +0100] \"GET /tea?q HTTP/1.1\" $2 $3"; }

# Waits until the query has these rows: expect QUERY ROWS
expect() {
    python3 - "$@" <<'PYTHON'
import sqlite3, sys, time
for _ in range(600):
    time.sleep(0.1)
    try:
        found = sqlite3.connect("file:traffic.db?mode=ro", uri=True).execute(sys.argv[1]).fetchall()
    except sqlite3.OperationalError as error:
        found = error
    if str(found) == sys.argv[2]:
        sys.exit(0)
sys.exit(f"{sys.argv[1]}: {found}")
PYTHON
}

start() {
    "$binary" --logs 'access.log*' --listen 127.0.0.1:0 &
    worker=$!
}

{ request 13:00:01 200 10; request 13:00:30 200 20; echo "no request"; } | gzip >access.log.2.gz
touch -d '1 day ago' access.log.2.gz
{ request 13:00:59 404 5; request 13:01:10 200 1; request 13:01:11 200 1; } >access.log
start
expect "SELECT start, status, hits, bytes, clients, paths FROM traffic WHERE status = '200'" \
    "[('2024-01-31T12:00:00.000Z', '200', 2, 30, 2, '[[\"/tea\",2]]')]"

kill -9 "$worker"
wait "$worker" || true
mv access.log access.log.1
{ request 13:00:02 200 7; request 13:01:12 200 1; request 13:03:00 200 1; } >access.log
request 13:03:01 200 1 >>access.log
start
expect "SELECT status, hits FROM traffic" "[('200', 2), ('404', 1), ('200', 3)]"
expect "SELECT reason FROM joinery_dead_letters" "[('bad',), ('late',)]"
kill "$worker"
wait "$worker"
worker=
