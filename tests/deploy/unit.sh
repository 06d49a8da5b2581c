#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# systemd has nothing to say about the unit, with a program that exists: unit.sh SYSTEMD-ANALYZE
set -eu
folder=$(mktemp -d)
trap 'rm -r "$folder"' EXIT
sed 's|/usr/local/bin/service|/bin/true|' "$(dirname "$0")/../../deploy/joinery-service.service" \
    >"$folder/joinery-service.service"
said=$("$1" verify "$folder/joinery-service.service" 2>&1) || { echo "$said"; exit 1; }
! echo "$said" | grep joinery-service # an unknown key is only a warning
