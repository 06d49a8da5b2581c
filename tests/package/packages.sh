#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# The packages for Debian and of plain files have what cmake --install puts into PREFIX:
# packages.sh CMAKE CPACK BINARY_DIR PREFIX FOLDER
set -eu
cmake=$1 cpack=$2 build=$3 prefix=$4 folder=$5
rm -rf "$folder"
mkdir -p "$folder/debian" "$folder/files"
"$cpack" --config "$build/CPackConfig.cmake" -B "$folder" >/dev/null
cd "$folder/files"
tar xzf ../joinery-*.tar.gz --strip-components 1
diff -r "$prefix" .
cd "$folder/debian"
"$cmake" -E tar xf ../joinery_*_all.deb
tar xzf data.tar.gz
diff -r "$prefix" usr
tar xzf control.tar.gz
grep '^Depends: .*libboost-dev.*libcereal-dev.*libxxhash-dev' control
