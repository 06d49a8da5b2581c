// SPDX-License-Identifier: Apache-2.0
// What bench/text.cpp compares with: libraries from npm in one process, which runs a round whenever
// it reads a line, and answers with a line of numbers: milliseconds of CPU time, and bytes.
import { readFileSync } from "node:fs";
import { createRequire } from "node:module";
import { createInterface } from "node:readline";
import { resolve } from "node:path";

const require = createRequire(`${resolve(process.argv[3])}/`);
const { Model, Patch } = require("json-joy/lib/json-crdt");
const { Doc } = require("diamond-types-node");
const { LoroDoc } = require("loro-crdt");

const edits = [];
const file = readFileSync(process.argv[2]);
for (let at = 0; at < file.length;) {
  const length = file.readUInt32LE(at + 8);
  edits.push([file.readUInt32LE(at), file.readUInt32LE(at + 4),
              file.toString("utf8", at + 12, at + 12 + length)]);
  at += 12 + length;
}

const timed = (f) => {
  const from = process.cpuUsage();
  const made = f();
  const used = process.cpuUsage(from);
  return [(used.user + used.system) / 1000, made];
};
const play = (insert, erase, done) => {
  for (const [at, erased, inserted] of edits) {
    if (erased) { erase(at, erased); done?.(); }
    if (inserted) { insert(at, inserted); done?.(); }
  }
};

const jsonJoy = () => {
  const start = () => {
    const model = Model.create();
    model.api.root("");
    model.api.flush();
    return model;
  };
  const first = start().toBinary();
  const [deltas, patches] = timed(() => {
    const model = Model.fromBinary(first).fork();
    const text = model.api.str([]);
    const all = [];
    play((at, s) => text.ins(at, s), (at, n) => text.del(at, n),
         () => all.push(model.api.flush().toBinary()));
    return all;
  });
  const [merge, other] = timed(() => {
    const model = Model.fromBinary(first);
    for (const patch of patches) model.applyPatch(Patch.fromBinary(patch));
    return model;
  });
  return { deltas, merge, saved: other.toBinary().length, length: other.view().length };
};

const diamond = () => {
  const [local, doc] = timed(() => {
    const made = new Doc("author");
    play((at, s) => made.ins(at, s), (at, n) => made.del(at, n));
    return made;
  });
  const length = doc.len();
  doc.free();
  return { local, length };
};

const loro = () => {
  const doc = new LoroDoc();
  const text = doc.getText("text");
  play((at, s) => text.insert(at, s), (at, n) => text.delete(at, n));
  doc.commit();
  const loaded = (bytes) => timed(() => {
    const other = new LoroDoc();
    other.import(bytes);
    return other.getText("text").toString().length;
  });
  const [load, length] = loaded(doc.export({ mode: "update" }));
  // Of a snapshot Loro reads little at first, and more at the first edit.
  const saved = doc.export({ mode: "snapshot" });
  const [opened] = loaded(saved);
  const [edited] = timed(() => {
    const other = new LoroDoc();
    other.import(saved);
    other.getText("text").insert(500, "x");
    other.commit();
  });
  return { load, opened, edited, length };
};

for await (const line of createInterface({ input: process.stdin })) {
  const [j, d, l] = [jsonJoy(), diamond(), loro()];
  if (j.length !== d.length || d.length !== l.length) throw new Error("the texts differ");
  console.log([d.local, j.deltas, j.merge, l.load, l.edited, l.opened, j.saved].join(" "));
}
