# SPDX-License-Identifier: Apache-2.0
"""Prints a JUnit report of CTest for scripts/test: result, seconds, name and reason, with tabs."""

import re
import sys
from xml.etree import ElementTree


def outcome(case: ElementTree.Element) -> tuple[str, str]:
    """Whether the test passed, failed or was skipped, and why it was skipped."""
    output = case.findtext("system-out", "")
    reasons = "; ".join(dict.fromkeys(re.findall(r"SKIPPED: (.*)", output)))
    if case.get("status") == "run":
        return ("skipped" if "SKIPPED: " in output else "passed"), reasons
    # CTest also reports a test as skipped when its program or its fixture is missing.
    skipped = case.find("skipped")
    if skipped is not None and skipped.get("message", "").startswith("SKIP_"):
        return "skipped", reasons or output.strip().rpartition("\n")[2]
    return "failed", ""


def main() -> None:
    for case in ElementTree.parse(sys.argv[1]).iter("testcase"):
        result, reason = outcome(case)
        print(result, f"{float(case.get('time', '0')):.1f}", case.get("name"), reason, sep="\t")


if __name__ == "__main__":
    main()
