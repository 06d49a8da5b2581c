# SPDX-License-Identifier: Apache-2.0
"""The parts of totals_demo.py."""
