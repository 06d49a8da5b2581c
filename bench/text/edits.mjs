// SPDX-License-Identifier: Apache-2.0
// node edits.mjs TRACE.json.gz OUT: each edit as offset, characters erased and bytes inserted (32 bits
// each, least significant first), then those bytes.
import { readFileSync, writeFileSync } from "node:fs";
import { gunzipSync } from "node:zlib";

const trace = JSON.parse(gunzipSync(readFileSync(process.argv[2])));
const parts = [];
for (const { patches } of trace.txns)
  for (const [at, erased, inserted] of patches) {
    const text = Buffer.from(inserted);
    const head = Buffer.alloc(12);
    head.writeUInt32LE(at, 0);
    head.writeUInt32LE(erased, 4);
    head.writeUInt32LE(text.length, 8);
    parts.push(head, text);
  }
writeFileSync(process.argv[3], Buffer.concat(parts));
