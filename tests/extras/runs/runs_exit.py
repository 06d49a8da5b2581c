# SPDX-License-Identifier: Apache-2.0
"""runs.py must exit after its last run although a process of its pool misses SIGTERM.

If it does not, this test hangs until its timeout.
"""
import signal
import sys
from collections import Counter

import runs


def ignore_sigterm(*_):
    signal.signal(signal.SIGTERM, signal.SIG_IGN)
    return Counter()


runs.run = ignore_sigterm
sys.argv[1:] = ["--runs", "4", "--parallel", "4", "files", "unused"]
for _ in range(20):
    assert runs.main() == 0
