#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# What one node says to its clients: 13_maelstrom.sh BINARY. tests/maelstrom runs many.
set -eu
folder=$(mktemp -d)
trap 'rm -rf "$folder"' EXIT

"$1" g-set >"$folder/said" 2>"$folder/log" <<'LINES'
{"id":0,"src":"c1","dest":"n1","body":{"type":"read","msg_id":1}}
{"id":1,"src":"c1","dest":"n1","body":{"type":"init","msg_id":2,"node_id":"n1","node_ids":["n1"]}}
{"id":2,"src":"c1","dest":"n1","body":{"type":"echo","msg_id":3,"echo":["\"a\"\n",{"b":1.5}]}}
{"id":3,"src":"c1","dest":"n1","body":{"type":"add","msg_id":4,"element":7}}
{"id":4,"src":"c1","dest":"n1","body":{"type":"add","msg_id":5,"element":"seven"}}
{"id":5,"src":"c1","dest":"n1","body":{"type":"add","msg_id":6}}
{"id":6,"src":"c1","dest":"n1","body":{"type":"cas","msg_id":7}}
{"id":7,"src":"n2","dest":"n1","body":{"type":"gossip","data":"no datagram"}}
{"id":8,"src":"c1"
{"id":9,"src":"c2","dest":"n1","body":{"type":"read","msg_id":1}}
LINES

cmp - "$folder/said" <<'LINES'
{"src":"n1","dest":"c1","body":{"type":"error","code":11,"text":"temporarily-unavailable","in_reply_to":1}}
{"src":"n1","dest":"c1","body":{"type":"init_ok","in_reply_to":2}}
{"src":"n1","dest":"c1","body":{"type":"echo_ok","echo":["\"a\"\n",{"b":1.5}],"in_reply_to":3}}
{"src":"n1","dest":"c1","body":{"type":"add_ok","in_reply_to":4}}
{"src":"n1","dest":"c1","body":{"type":"add_ok","in_reply_to":5}}
{"src":"n1","dest":"c1","body":{"type":"error","code":12,"text":"malformed-request","in_reply_to":6}}
{"src":"n1","dest":"c1","body":{"type":"error","code":10,"text":"not-supported","in_reply_to":7}}
{"src":"n1","dest":"c2","body":{"type":"read_ok","value":["seven",7],"in_reply_to":1}}
LINES
test "$(grep -c "not understood" "$folder/log")" -eq 2
