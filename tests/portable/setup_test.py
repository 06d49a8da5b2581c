# SPDX-License-Identifier: Apache-2.0
"""What scripts/setup says about the tools on the path, which are fakes here."""

import shutil
import subprocess
import tempfile
import unittest
from pathlib import Path

SETUP = Path(__file__).resolve().parents[2] / "scripts" / "setup"
REQUEST = "Joinery needs g++ 16, CMake 4.4 and Python 3.15"


def gcc(version, sysroot=""):
    return f'if [ "$1" = -print-sysroot ]; then echo {sysroot}; else echo {version}; fi'


CURRENT = {
    "g++": gcc("16.1.0"),
    "cmake": "echo cmake version 4.4.0",
    "python3": "echo Python 3.15.0",
}


def setup(tools, mode="--demo"):
    """What the script says. The path lacks Ninja and apt, so it fails and installs nothing."""
    with tempfile.TemporaryDirectory() as folder:
        for name in ("bash", "cat", "dirname", "id", "sort"):
            Path(folder, name).symlink_to(shutil.which(name))
        for name, script in tools.items():
            Path(folder, name).write_text(f"#!/bin/sh\n{script}\n")
            Path(folder, name).chmod(0o755)
        result = subprocess.run(
            [SETUP, mode], env={"PATH": folder}, capture_output=True, text=True, check=False
        )
    assert result.returncode == 1, result
    return result.stdout + result.stderr


class SetupTest(unittest.TestCase):
    def assert_refuses(self, tools, *findings):
        message = setup(tools)
        self.assertTrue(message.startswith(REQUEST), message)
        self.assertEqual(message.count(REQUEST), 1)
        self.assertNotIn("apt-get", message)
        for text in (*findings, "conda-forge"):
            self.assertIn(text, message)

    def assert_accepts(self, tools):
        self.assertTrue(setup(tools).startswith("This system has no apt-get"))

    def test_one_message_names_all_missing_tools(self):
        self.assert_refuses({}, "g++: none", "cmake: none", "python3: none")

    def test_one_old_tool_is_refused(self):
        self.assert_refuses(CURRENT | {"g++": gcc("15.2.0")}, "g++: 15.2.0", "cmake: 4.4.0")
        self.assert_refuses(CURRENT | {"cmake": "echo cmake version 4.3.9"}, "cmake: 4.3.9")
        self.assert_refuses(CURRENT | {"python3": "echo Python 3.9.2"}, "python3: 3.9.2")

    def test_a_compiler_that_does_not_see_the_systems_headers_is_refused(self):
        self.assert_refuses(CURRENT | {"g++": gcc("16.2.0", "/tools/sysroot")}, "does not see")

    def test_current_and_newer_tools_are_accepted(self):
        self.assert_accepts(CURRENT)
        self.assert_accepts(CURRENT | {"g++": gcc("17.1.0", "/")})
        self.assert_accepts(CURRENT | {"cmake": "echo cmake version 4.10.1"})

    def test_an_old_java_is_named(self):
        tools = CURRENT | {"javac": "echo javac 17.0.9", "mvn": "echo Apache Maven 3.10.1"}
        for mode in ("--kafka", "--examples"):
            message = setup(tools, mode)
            self.assertIn("Java 25 and Maven 3.10", message)
            self.assertIn("javac: 17.0.9, mvn: 3.10.1", message)


if __name__ == "__main__":
    unittest.main()
