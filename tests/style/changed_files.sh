#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# Prints the files that differ from a commit on which the stage `headers` has passed, untracked ones
# too. Fails if git cannot tell, as in a shallow clone; the caller then checks all.
set -e
last_checked=b7fc8c604073d47308e347e43409c0e30b6bdffa

cd "$(dirname "$0")/../.."
git diff --name-only --relative --diff-filter=d "$last_checked" --
git ls-files --others --exclude-standard
