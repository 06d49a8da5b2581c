#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# Usage: changed_files.sh [--since-lint]
# Prints the files that differ from the last release, or from a commit that clang-tidy has passed,
# untracked ones too. Fails if git cannot tell, as in a shallow clone; the caller then checks all.
set -e
last_release=630aeaba
last_linted=72fb12b6

base=$last_release
if [ "$1" = --since-lint ]; then base=$last_linted; fi
cd "$(dirname "$0")/../.."
git diff --name-only --relative --diff-filter=d "$base" --
git ls-files --others --exclude-standard
