#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# Prints the files that differ from a commit on which the stage `headers` has passed, untracked ones
# too. Fails if git cannot tell, as in a shallow clone; the caller then checks all.
set -e
last_checked=29ca2a7deca7b61f37cf3ff31852b29d567eaed4

cd "$(dirname "$0")/../.."
git diff --name-only --relative --diff-filter=d "$last_checked" --
git ls-files --others --exclude-standard
