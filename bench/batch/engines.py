# SPDX-License-Identifier: Apache-2.0
"""Runs one query in one thread of a batch engine.

    engines.py DuckDB|Polars|ClickHouse short|long|quoted|nginx|json INPUT OUTPUT

Writes OUTPUT/rows.csv, and prints the CPU seconds of the query alone. The queries of sales filter
by time, so that they parse it as the job does.
"""

import os
import sys
import time
from collections.abc import Callable
from importlib import import_module
from pathlib import Path

Query = Callable[[], object]

# The quickest way to read an access log is as CSV with spaces. That splits the zone from the time.
LOG = ("client", "ident", "user", "time", "zone", "request", "status", "bytes", "referer", "agent")
NUMBERS = ("status", "bytes")


def duckdb(kind: str, files: str, out: Path) -> Query:
    csv = f"'{files}', header = false, auto_detect = false, quote = '\"'"
    if kind == "nginx":
        columns = {name: "BIGINT" if name in NUMBERS else "VARCHAR" for name in LOG}
        select = f"""
            SELECT epoch_ms(strptime(time, '[%d/%b/%Y:%H:%M:%S')) // 60000, status,
                   count(*), sum(bytes)
            FROM read_csv({csv}, delim = ' ', columns = {columns})"""
    elif kind == "json":
        columns = {"time": "TIMESTAMP", "status": "BIGINT", "bytes": "BIGINT"}
        select = f"""
            SELECT epoch_ms(time) // 60000, status, count(*), sum(bytes)
            FROM read_ndjson('{files}', columns = {columns})"""
    else:
        stamp, zero = ("BIGINT", "0") if kind == "short" else ("TIMESTAMP", "make_timestamp(0)")
        columns = {"time": stamp, "key": "VARCHAR", "cents": "BIGINT"}
        select = f"""
            SELECT key, count(*), sum(cents)::BIGINT
            FROM read_csv({csv}, delim = ',', columns = {columns}) WHERE time > {zero}"""
    db = import_module("duckdb").connect(config={"threads": 1, "preserve_insertion_order": False})
    db.execute("SET enable_progress_bar = false")
    return lambda: db.execute(f"COPY ({select} GROUP BY ALL) TO '{out}' (HEADER false)")


def polars(kind: str, files: str, out: Path) -> Query:
    os.environ["POLARS_MAX_THREADS"] = "1"
    pl = import_module("polars")
    when = pl.col("time")
    if kind == "nginx":
        schema = {name: pl.Int64 if name in NUMBERS else pl.String for name in LOG}
        lines = pl.scan_csv(files, has_header=False, separator=" ", schema=schema)
        minute = when.str.to_datetime("[%d/%b/%Y:%H:%M:%S").dt.epoch("s") // 60
        rows = lines.group_by(minute, "status").agg(pl.len(), pl.sum("bytes"))
    elif kind == "json":
        schema = {"time": pl.String, "status": pl.Int64, "bytes": pl.Int64}
        lines = pl.scan_ndjson(files, schema=schema)
        minute = when.str.to_datetime("%Y-%m-%dT%H:%M:%S.%3fZ", cache=False).dt.epoch("s") // 60
        rows = lines.group_by(minute, "status").agg(pl.len(), pl.sum("bytes"))
    else:
        stamp = pl.Int64 if kind == "short" else pl.String
        if kind != "short":  # much faster than a Datetime in the schema
            when = when.str.to_datetime("%Y-%m-%dT%H:%M:%S.%3f", cache=False)
        schema = {"time": stamp, "key": pl.String, "cents": pl.Int64}
        lines = pl.scan_csv(files, has_header=False, schema=schema)
        rows = lines.filter(when.cast(pl.Int64) > 0).group_by("key").agg(pl.len(), pl.sum("cents"))
    return lambda: rows.sink_csv(out, include_header=False, engine="streaming")


def clickhouse(kind: str, files: str, out: Path) -> Query:
    if kind == "nginx":
        columns = ", ".join(f"{name} {'Int64' if name in NUMBERS else 'String'}" for name in LOG)
        select = f"""
            SELECT toRelativeMinuteNum(parseDateTime(time, '[%d/%b/%Y:%H:%i:%S', 'UTC')), status,
                   count(), sum(bytes)
            FROM file('{files}', CSV, '{columns}')"""
    elif kind == "json":
        select = f"""
            SELECT toRelativeMinuteNum(toDateTime(substring(time, 1, 19), 'UTC')), status,
                   count(), sum(bytes)
            FROM file('{files}', JSONEachRow, 'time String, status Int64, bytes Int64')"""
    else:
        stamp = "Int64" if kind == "short" else "DateTime64(3)"
        select = f"""
            SELECT key, count(), sum(cents)
            FROM file('{files}', CSV, 'time {stamp}, key String, cents Int64') WHERE time > 0"""
    select += """
        GROUP BY ALL
        SETTINGS max_threads = 1, input_format_parallel_parsing = 0,
                 output_format_parallel_formatting = 0, input_format_csv_detect_header = 0,
                 date_time_input_format = 'basic', cast_string_to_date_time_mode = 'basic'"""
    if kind == "nginx":
        select += (
            ", format_csv_delimiter = ' '"
            ", input_format_csv_allow_whitespace_or_tab_as_delimiter = 1"
        )
    db = import_module("chdb.session").Session()
    db.query("SELECT 1")
    return lambda: out.write_bytes(db.query(select, "TSV").bytes().replace(b"\t", b","))


ENGINES = {"DuckDB": duckdb, "Polars": polars, "ClickHouse": clickhouse}


def main() -> None:
    engine, kind, source, output = sys.argv[1:]
    Path(output).mkdir(exist_ok=True)
    # Relative paths keep the folders' names out of the SQL.
    Path(output, "input").symlink_to(Path(source).resolve())
    os.chdir(output)
    query = ENGINES[engine](kind, "input/part-*", Path("rows.csv"))
    began = time.process_time()
    query()
    print(time.process_time() - began)


if __name__ == "__main__":
    main()
