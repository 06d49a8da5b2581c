#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# Prints the files that differ from the last release, untracked ones too. Fails if git cannot tell,
# as in a shallow clone; the caller then checks every file.
set -e
last_release=021e3209

cd "$(dirname "$0")/../.."
git diff --name-only --relative --diff-filter=d "$last_release" --
git ls-files --others --exclude-standard
