#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# The commands of docs/install.md#vendoring-the-core copy all that the core needs:
# vendored.sh CXX SOURCE FOLDER
set -eu
compiler=$1 source=$2 folder=$3
rm -rf "$folder"
mkdir -p "$folder"
cd "$folder"
unset CPATH CPLUS_INCLUDE_PATH

# first_block LANGUAGE: the first block of code in that language, of the page on standard input.
first_block() { sed -n "/^\`\`\`$1\$/,/^\`\`\`\$/p" | sed '1d; /^```$/,$d'; }

sed -n '/^## Vendoring the core$/,$p' "$source/docs/install.md" | first_block sh >copy.sh
ln -s "$source" joinery
trap 'rm -f joinery' EXIT # the folder may be inside the checkout
bash -eu copy.sh
rm joinery
cmp "$source/LICENSE" vendor/joinery/LICENSE

first_block cpp <"$source/README.md" >app.cpp
"$compiler" -std=c++23 -isystem vendor app.cpp -o app
./app | grep -x '2 items, 7 visits'

printf '#include <joinery/%s.hpp>\n' wire crdt merkle gossip storage gossip/stored_document \
    gossip/document_set storage/file_backend >core.cpp
"$compiler" -std=c++23 -isystem vendor -fsyntax-only -MD -MF headers.txt core.cpp
if tr ' ' '\n' <headers.txt | grep /joinery/ | grep -v vendor/joinery/; then
    echo "These headers come from another copy of Joinery" >&2
    exit 1
fi
