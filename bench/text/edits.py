# SPDX-License-Identifier: Apache-2.0
"""edits.py TRACE.json.gz OUT: converts an editing history for the drivers.

An edit is three little-endian numbers of 32 bits, followed by the inserted bytes. The numbers are
its offset, how many characters it erases, and how many it inserts.
"""

import gzip
import json
import struct
import sys
from collections.abc import Iterator
from pathlib import Path


def encoded_edits(trace: Path) -> Iterator[bytes]:
    for transaction in json.loads(gzip.decompress(trace.read_bytes()))["txns"]:
        for offset, erased, inserted, *_ in transaction["patches"]:
            # In ASCII, offsets are the same whether a library counts bytes or code points.
            text = inserted.encode("ascii", "replace")
            yield struct.pack("<3I", offset, erased, len(text)) + text


if __name__ == "__main__":
    if len(sys.argv) != 3:
        sys.exit(__doc__)
    Path(sys.argv[2]).write_bytes(b"".join(encoded_edits(Path(sys.argv[1]))))
