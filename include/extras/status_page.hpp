// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string_view>

namespace joinery::extras {

/// What a browser allows the page: its own script and style, by digest, and requests to its origin.
/// tests/extras/runtime/status_page.py says the digests when they change.
inline constexpr std::string_view status_page_policy =
    "default-src 'none'; connect-src 'self'; img-src data:; base-uri 'none'; form-action 'none'; "
    "frame-ancestors 'none'; style-src 'sha256-Eiww24IhFECFdR4aUDltAxZl6JXwodH6Hdx/jbbjs+Q='; "
    "script-src 'sha256-rwg3D3bNfuaaCRKF/hYPAcRrRf2tCta0sE6PgJ5mX7M='";

/// A page of HTML that draws what to_json says, from `status` beside it, each second. Names are
/// written as text only.
inline constexpr std::string_view status_page = R"page(<!doctype html>
<html lang="en">
<meta charset="utf-8">
<meta name="viewport" content="width=device-width, initial-scale=1">
<title>Joinery</title>
<link rel="icon" href="data:,">
<style>
:root {
  color-scheme: light dark;
  --page: #fff; --text: #1c2128; --faint: #d5dae0;
  --alive: #1a7f37; --suspect: #8f5f00; --dead: #c4202b; --left: #5f6770;
  --out: #0b4f9e; --stable: #4d94e6; --counted: #a9cff8;
  --current: #2f74c7; --behind: #8fbdf0; --incoming: #e8a21a; --outgoing: #a061d6;
}
@media (prefers-color-scheme: dark) {
  :root {
    --page: #14181d; --text: #e3e8ee; --faint: #323941;
    --alive: #4cc264; --suspect: #dba531; --dead: #ff7b72; --left: #98a2ad;
    --out: #8cc0ff; --stable: #3f81cc; --counted: #2c5a94;
    --current: #3f81cc; --behind: #a9cff8;
  }
}
body { margin: 0 auto; max-width: 60rem; padding: 1rem; background: var(--page); color: var(--text);
  font: 1rem/1.4 system-ui, sans-serif; }
h1, h2, summary { font-size: 1.1rem; font-weight: 600; margin: 1.5rem 0 .4rem; }
h1 { font-size: 1.5rem; margin: 0; overflow-wrap: anywhere; }
p { margin: .3rem 0; }
#trouble { white-space: pre-line; overflow-wrap: anywhere; }
#trouble:not(:empty) { padding: .5rem .8rem; border: 2px solid var(--dead); border-radius: .4rem; }
.old :is(#picture, #map, table) { filter: grayscale(1); opacity: .7; }

#picture { display: grid; grid-auto-rows: 2.3rem; align-items: center; margin: 1.5rem 0;
  grid-template-columns: minmax(0, 1fr) clamp(6rem, 30%, 16rem) minmax(0, 1fr); }
#lines { grid-column: 2; width: 100%; height: 100%; }
#lines path { fill: none; stroke: var(--alive); stroke-width: 1.5;
  vector-effect: non-scaling-stroke; }
#lines .suspect { stroke: var(--suspect); stroke-dasharray: 5 4; }
.member { display: flex; gap: .5rem; justify-content: space-between; padding: .15rem .6rem;
  border: 2px solid var(--alive); border-radius: .5rem; white-space: nowrap; }
.member.suspect { border: 2px dashed var(--suspect); }
.member.dead { border: 2px dotted var(--dead); color: var(--dead); }
.member.dead b { text-decoration: line-through; }
.member.left { border: 2px dotted var(--left); color: var(--left); }
.member i { font-style: normal; }
.member i:empty { display: none; }
.member b { overflow: hidden; text-overflow: ellipsis; }
.member.self { grid-column: 2; justify-self: center; max-width: 60%;
  box-sizing: border-box; background: var(--alive); color: var(--page); }

.wide { overflow-x: auto; }
table { border-collapse: collapse; width: 100%; font-variant-numeric: tabular-nums; }
th, td { padding: .25rem .5rem; text-align: left; border-bottom: 1px solid var(--faint); }
td { max-width: 22rem; overflow: hidden; text-overflow: ellipsis; white-space: nowrap; }
tbody th { overflow-wrap: anywhere; }
thead th { font-weight: 400; }
thead [id] { border-bottom: .3rem solid; }
#out { border-color: var(--out); } #stable { border-color: var(--stable); }
#counted { border-color: var(--counted); }
td.bar { min-width: 3rem; width: 40%; background: content-box no-repeat center / 100% .9rem;
  forced-color-adjust: none; }
#map { display: block; width: 100%; margin-top: .6rem; }
#legend { display: flex; flex-wrap: wrap; gap: 0 1.2rem; font-size: .9rem; }
#legend i { display: inline-block; width: .7rem; height: .7rem; margin-right: .4rem;
  border-radius: .15rem; forced-color-adjust: none; }
#pointed { height: 1.4em; font-size: .9rem; color: var(--left); overflow: hidden; }
#holders canvas { display: block; width: 100%; height: .9rem; }
#holders td:nth-child(4) { width: 28%; }
#holders td:last-child { width: 20%; }
#holders td.bar { width: 14%; min-width: 2rem; }
#holders .down { color: var(--dead); }
#zones th { width: 20%; }
#live .holds { color: var(--suspect); font-weight: 600; }
#generation, #progress, #savepoints { overflow-wrap: anywhere; }
#epochs td.bar { width: 20%; }
#epochs th { white-space: nowrap; }
@media (max-width: 40rem) { /* a phone: the table below has the words that boxes leave out */
  #picture { grid-template-columns: minmax(0, 1fr) 6rem minmax(0, 1fr); }
  #picture, table { font-size: .85rem; }
  th, td, .member { padding: .2rem .3rem; }
  .member i { display: none; }
  #members th { min-width: 7rem; }
  :is(#holders, #heads) tr > :nth-child(4) { display: none; }
  #partitions td { max-width: 6rem; }
}
</style>

<main>
<h1 id="name">Joinery</h1>
<p id="summary" role="status">Asks the process how it is.</p>
<p id="trouble" role="alert"></p>
<noscript>This page needs JavaScript. The same as JSON is at <a href="status">status</a>.</noscript>
<div id="picture" aria-hidden="true"></div>

<section hidden>
  <h2 id="checkpoints"></h2>
  <p id="generation"></p>
  <p id="progress"></p>
  <p id="savepoints"></p>
  <div class="wide" tabindex="0" role="region" aria-labelledby="checkpoints"><table>
    <thead><tr><th>Epoch<th>Generation<th>State<th>Uploaded<th colspan="2">Duration
      <th>Committed</thead>
    <tbody id="epochs"></tbody>
  </table></div>
</section>
<section hidden>
  <h2 id="shards">Shards</h2>
  <p id="layout"></p>
  <p id="moving"></p>
  <canvas id="map" role="img" aria-labelledby="legend"></canvas>
  <p id="legend"></p>
  <p id="pointed"></p>
  <div class="wide" tabindex="0" role="region" aria-labelledby="shards"><table>
    <thead id="heads"><tr><th>Member<th>Zone<th>State<th>On the map<th colspan="2">Shards
      <th>Lag</thead>
    <tbody id="holders"></tbody>
  </table></div>
</section>
<section hidden>
  <h2 id="byzone">Zones</h2>
  <div class="wide" tabindex="0" role="region" aria-labelledby="byzone"><table>
    <thead><tr><th>Zone<th>Members<th>Weight<th colspan="2">Copies</thead>
    <tbody id="zones"></tbody>
  </table></div>
</section>
<section hidden>
  <h2 id="jobs">Partitions</h2>
  <div class="wide" tabindex="0" role="region" aria-labelledby="jobs"><table>
    <thead><tr><th>No.<th>Counted by<th>How far<th id="out">Put out<th id="stable">Stable
      <th id="counted">Counted<th>End</thead>
    <tbody id="partitions"></tbody>
  </table></div>
</section>
<section hidden>
  <h2 id="livejob">Partitions</h2>
  <p id="windows"></p>
  <div class="wide" tabindex="0" role="region" aria-labelledby="livejob"><table>
    <thead><tr><th>No.<th>Worker<th>Watermark<th>Lag<th>Dead letters<th>Processed
      <th>Checkpoint</thead>
    <tbody id="live"></tbody>
  </table></div>
</section>
<section hidden>
  <h2 id="others">Members</h2>
  <div class="wide" tabindex="0" role="region" aria-labelledby="others"><table>
    <thead><tr><th>Name<th>State<th>Address<th>Round trip<th>Not here yet</thead>
    <tbody id="members"></tbody>
  </table></div>
</section>
<section hidden>
  <details><summary>Statistics</summary><table><tbody id="statistics"></tbody></table></details>
</section>
</main>

<script>
"use strict";
const at = id => document.getElementById(id);
const short = new Intl.NumberFormat("en", { notation: "compact", maximumSignificantDigits: 3 });

// Text that stays the same is left alone, for those who read or select it.
function write(element, text) {
  if (element.textContent !== String(text)) element.textContent = text;
}
function fill(id, rows) {
  const body = at(id);
  body.closest("section").hidden = rows.length === 0;
  while (body.rows.length > rows.length) body.deleteRow(-1);
  rows.forEach((cells, i) => {
    const row = body.rows[i] ?? body.insertRow();
    cells.forEach((text, j) => {
      if (!row.cells[j]) row.append(document.createElement(j ? "td" : "th"));
      write(row.cells[j], text); // a canvas has no text, and stays
    });
  });
  return [...body.rows];
}

function box(kind, name, note) {
  const made = document.createElement("div");
  made.className = "member " + kind;
  made.append(document.createElement("b"), document.createElement("i"));
  made.firstChild.textContent = name;
  made.lastChild.textContent = note;
  return made;
}
// This process in the middle, the others left and right of it, with a line to each that is there.
function draw(self, members) {
  const rows = Math.max(1, Math.ceil(members.length / 2));
  const lines = document.createElementNS("http://www.w3.org/2000/svg", "svg");
  lines.id = "lines";
  lines.setAttribute("viewBox", `0 0 2 ${rows}`);
  lines.setAttribute("preserveAspectRatio", "none");
  lines.style.gridRow = `1 / span ${rows}`;
  const middle = box("self", self, "");
  middle.style.gridRow = lines.style.gridRow;
  const boxes = members.map((each, i) => {
    const [x, y] = [i % 2 * 2, Math.floor(i / 2) + 0.5];
    if (each.state === "alive" || each.state === "suspect") {
      const line = document.createElementNS(lines.namespaceURI, "path");
      const bend = (1 + x) / 2;
      line.setAttribute("d", `M1 ${rows / 2} C${bend} ${rows / 2} ${bend} ${y} ${x} ${y}`);
      line.setAttribute("class", each.state);
      lines.append(line);
    }
    const made = box(each.state, each.name, each.state === "alive" ? time(each) : each.state);
    made.style.gridArea = `${y + 0.5} / ${x + 1}`;
    return made;
  });
  at("picture").replaceChildren(lines, middle, ...boxes);
}
const time = member => member.round_trip_ms ? member.round_trip_ms.toFixed(1) + " ms" : "";

function utc(ms) {
  const date = new Date(ms);
  return isNaN(date) ? ms + " ms" : date.toISOString().replace(/T(.*)\..*/, " $1 UTC");
}
function span(seconds) {
  const [unit, size] = [["d", 86400], ["h", 3600], ["min", 60]]
    .find(([, each]) => seconds >= 2 * each) ?? ["s", 1];
  return `${Math.round(seconds / size)} ${unit}`;
}
// Only a partition's worker knows what is unread: offsets, or bytes of logs.
function lag(each) {
  const behind = (Date.now() - each.watermark) / 1000;
  return [behind >= 0 && span(behind), "lag" in each && short.format(each.lag) + " unread"]
    .filter(Boolean).join(", ");
}
function showLive(partitions, windows) {
  const watermark = ({ watermark: ms }) =>
    ms === "end" ? "input ended" : ms !== undefined ? utc(ms) : windows ? "none yet" : "";
  const letters = each => Object.entries(each.dead_letters ?? {}).filter(([, count]) => count)
    .map(([reason, count]) => `${short.format(count)} ${reason}`).join(", ") || "none";
  const rows = fill("live", partitions.map(each => [each.partition, each.by ?? "", watermark(each),
    lag(each), letters(each), short.format(each.counted), short.format(each.stable)]));
  partitions.forEach((each, i) => rows[i].classList.toggle("holds", !!each.holds_window));
  const slow = partitions.filter(each => each.holds_window).map(each => each.partition);
  const emitted = !windows ? "" : windows.emitted === "end" ? "All windows are emitted." :
    "emitted" in windows ? `Windows are emitted up to ${utc(windows.emitted)}.` :
    "No window is emitted yet.";
  write(at("windows"), emitted + (!slow.length ? "" :
    ` The next one waits for partition${slow.length > 1 ? "s" : ""} ${slow.join(", ")}.`));
}

const count = (n, noun) => `${n.toLocaleString("en")} ${noun}${n === 1 ? "" : "s"}`;
const colour = name => getComputedStyle(document.body).getPropertyValue("--" + name);
// By the letters of `copies`; "u" is a shard without a live owner.
const kinds = { c: ["current", "current here"], b: ["behind", "catching up"],
  p: ["incoming", "partial"], o: ["outgoing", "handing off"], ".": ["faint", "elsewhere"],
  u: ["dead", "unavailable"] };
function bar(cell, share, name) {
  cell.className = "bar";
  cell.style.backgroundImage =
    `linear-gradient(to right, var(--${name}) ${100 * share}%, transparent 0)`;
}
// One square for each shard, column by column. `describe` has the words for one that is pointed at.
function drawMap(cells, describe) {
  const map = at("map"), width = map.clientWidth * devicePixelRatio;
  const flat = map.clientWidth < 600 ? 2 : 4;
  const rows = 2 ** Math.max(0, Math.floor(Math.log2(cells.length / flat) / 2));
  const columns = Math.max(32, Math.ceil(cells.length / rows));
  const size = Math.max(1, Math.round(width / columns)), gap = size > 4 ? Math.ceil(size / 10) : 0;
  const height = Math.ceil(cells.length / columns);
  [map.width, map.height] = [columns * size, height * size];
  const pen = map.getContext("2d");
  at("legend").replaceChildren(...Object.entries(kinds).flatMap(([kind, [name, words]]) => {
    let found = 0;
    pen.fillStyle = colour(name);
    cells.forEach((each, i) => {
      if (each.kind !== kind) return;
      pen.fillRect(Math.floor(i / height) * size, i % height * size, size - gap, size - gap);
      ++found;
    });
    const entry = document.createElement("span");
    entry.append(document.createElement("i"), `${found.toLocaleString("en")} ${words}`);
    entry.firstChild.style.background = colour(name);
    return found ? [entry] : [];
  }));
  map.onpointermove = ({ offsetX, offsetY }) => {
    const [x, y] = [offsetX, offsetY].map(to => Math.floor(to * columns / map.clientWidth));
    write(at("pointed"), cells[x * height + y] ? describe(cells[x * height + y]) : "");
  };
  map.onpointerleave = () => write(at("pointed"), "");
}
function drawStrip(cell, owns, name) {
  const strip = cell.firstChild ?? cell.appendChild(document.createElement("canvas"));
  [strip.width, strip.height] = [Math.min(owns.length, 4096), 1];
  const pen = strip.getContext("2d"), step = strip.width / owns.length;
  pen.fillStyle = colour("faint");
  pen.fillRect(0, 0, strip.width, 1);
  pen.fillStyle = colour(name);
  for (let from = 0, to = 0; (from = owns.indexOf(true, to)) >= 0;) {
    for (to = from; owns[to];) ++to;
    pen.fillRect(from * step, 0, (to - from) * step, 1);
  }
}
function showShards(self, of) {
  const { members, zones } = of, own = members.findIndex(each => each.name === self);
  const state = each => !each.reachable ? "unreachable" : each.draining ? "draining" : "up";
  const rows = fill("holders", members.map(each => [each.name, each.zone, state(each), "", "",
    each.shards.toLocaleString("en"), !each.lag_writes ? "" : count(each.lag_writes, "write") +
    (each.lag_ms >= 1000 ? ", " + span(each.lag_ms / 1000) : "")]));
  at("holders").closest("section").hidden = false;

  // Shards with the same owners lie together, this member's first.
  const lost = new Set(of.unavailable);
  const cells = of.owners.map((owners, shard) => ({ shard, owners,
    kind: lost.has(shard) && of.copies[shard] === "." ? "u" : of.copies[shard],
    key: String.fromCharCode(...owners.map(i => i === own ? 0 : i + 1).sort((a, b) => a - b)) }));
  cells.sort((a, b) => (a.key > b.key) - (a.key < b.key) ||
    a.kind.charCodeAt(0) - b.kind.charCodeAt(0));
  drawMap(cells, ({ shard, owners, kind }) =>
    `Shard ${shard}, ${kinds[kind][1]}. Owners: ${owners.map(i => members[i].name).join(", ")}`);
  const most = all => Math.max(1, ...all.map(each => each.shards));
  members.forEach((each, i) => {
    const name = !each.reachable ? "dead" : "current";
    rows[i].classList.toggle("down", !each.reachable);
    drawStrip(rows[i].cells[3], cells.map(({ owners }) => owners.includes(i)), name);
    bar(rows[i].cells[4], each.shards / most(members), name);
  });
  fill("zones", zones.length < 2 ? [] : zones.map(each =>
    [each.name || "(none)", each.members, each.weight, "", each.shards.toLocaleString("en")]))
    .forEach((row, i) => bar(row.cells[3], zones[i].shards / most(zones), "current"));

  write(at("layout"), `${count(of.count, "shard")}, replication factor ${of.replicas}. ` +
    `This member owns ${of.owned.toLocaleString("en")} and holds ${count(of.spaces, "space")}.`);
  write(at("moving"), !of.founded ? "" : !of.incoming && !of.outgoing ? "Nothing is moving here." :
    `Moving: ${count(of.incoming, "shard")} in, ${count(of.outgoing, "shard")} out.`);
}
function shardTroubles(of) {
  const lost = of.unavailable;
  return [!of.founded && "The cluster is not founded: it waits for the expected members.",
    lost.length && `No live owner for ${count(lost.length, "shard")}: ` +
      lost.slice(0, 8).join(", ") + (lost.length > 8 ? ", \u2026" : "."),
    of.founded && of.partial &&
      `Partial here, until a complete copy is pulled: ${count(of.partial, "shard")}.`,
    of.disk_behind && "The disk is full or slow: this member declines writes.",
    of.zones_unequal && "The zones differ in size: members of small ones hold more shards."
  ].filter(Boolean);
}

function bytes(n) {
  const power = Math.min(4, Math.floor(Math.log2(n || 1) / 10));
  return power ? `${(n / 1024 ** power).toFixed(1)} ${" KMGT"[power]}iB` : n + " B";
}
function showCheckpoints(of) {
  const longest = Math.max(1, ...of.epochs.map(each => each.duration_ms));
  fill("epochs", of.epochs.map(each => [each.epoch, each.generation, bytes(each.state_bytes),
    bytes(each.uploaded_bytes), each.duration_ms.toLocaleString("en") + " ms", "",
    each.committed_ms ? utc(each.committed_ms) : ""]))
    .forEach((row, i) => bar(row.cells[5], of.epochs[i].duration_ms / longest, "current"));
  at("epochs").closest("section").hidden = false;
  write(at("checkpoints"), "Checkpoints of " + of.job);
  const own = { standby: "stands by", failed: "has failed", stopped: "has stopped" }[of.phase] ??
    `is ${of.phase}, with ${of.own_groups} of ${count(of.key_groups, "key group")}`;
  write(at("generation"), of.phase === "finished" ? "The job has finished." :
    !of.generation ? "No generation is known." : `Generation ${of.generation} (${of.cause}) ` +
    `has ${count(of.members.length, "member")}. This worker ${own}.`);
  const awaited = of.waiting_for.slice(0, 16).join(", ") + (of.waiting_for[16] ? " and more" : "");
  const subject = of.open_epoch ? "Epoch " + of.open_epoch : "The job";
  const cold = Object.entries(of.warming_up ?? {}).map(([name, done]) => `${name} (${done} %)`);
  write(at("progress"), of.restored_bytes < of.restore_bytes ?
    `The restore has read ${bytes(of.restored_bytes)} of ${bytes(of.restore_bytes)}.` :
    cold.length ? `A rescale waits for the warm-up of ${cold.join(", ")}.` :
    awaited ? `${subject} waits for ${awaited}.` :
    of.open_epoch ? subject + " is open." : "No epoch is open here.");
  const pinned = Object.entries(of.savepoints).map(([name, epoch]) => `${name} (epoch ${epoch})`);
  write(at("savepoints"), pinned.length ? `Savepoints: ${pinned.join(", ")}.` : "");
}
function checkpointTroubles(of) {
  const isLate = of.generation && of.phase !== "finished" &&
    of.since_commit_ms > of.interval_ms + of.timeout_ms;
  return [...isLate ? [`No commit for ${span(of.since_commit_ms / 1000)}.`] : [], ...of.problems];
}

function show({ name, members = [], partitions = [], windows, shards, checkpointer,
                statistics = {} }) {
  // A worker that restarts may have a new name.
  if (checkpointer) members = members.filter(({ name, state }) =>
    state === "alive" || state === "suspect" || checkpointer.members.includes(name));
  // Each run of the operator's tool leaves a member behind.
  if (shards) members = members.filter(({ name, state }) =>
    state === "alive" || state === "suspect" || shards.members.some(each => each.name === name));
  members.sort((a, b) => a.name.localeCompare(b.name, "en", { numeric: true }));
  document.title = name + " \u2013 Joinery";
  write(at("name"), name);
  const states = ["alive", "suspect", "dead", "left"].map(state =>
    [members.filter(each => each.state === state).length + (state === "alive"), state]);
  write(at("summary"), !members.length ? "No other member is known." :
    `${members.length + 1} members: ` +
    states.filter(([count]) => count).map(each => each.join(" ")).join(", "));
  draw(name, members);
  fill("members", members.map(each =>
    [each.name, each.state, each.address, time(each), each.behind || ""]));

  if (shards) showShards(name, shards);
  if (checkpointer) showCheckpoints(checkpointer);

  const isLive = partitions.some(each => each.dead_letters);
  showLive(isLive ? partitions : [], windows);
  if (isLive) partitions = [];
  // A bar is full only if its end is known.
  const longest = 1.1 * Math.max(1, ...partitions.map(each => each.end ?? each.counted));
  const rows = fill("partitions", partitions.map(each =>
    [each.partition, each.by ?? "", "", short.format(each.put_out), short.format(each.stable),
      short.format(each.counted), "end" in each ? short.format(each.end) : ""]));
  partitions.forEach((each, i) => {
    const part = offset => (each.end === 0 ? 100 : 100 * offset / (each.end ?? longest)) + "%";
    const [out, stable, counted] = [each.put_out, each.stable, each.counted].map(part);
    rows[i].cells[2].className = "bar";
    rows[i].cells[2].style.backgroundImage = `linear-gradient(to right, var(--out) ${out},
      var(--stable) ${out} ${stable}, var(--counted) ${stable} ${counted},
      var(--faint) ${counted})`;
  });
  const figures = Object.entries(shards ?? {}).filter(([, value]) => typeof value === "number")
    .map(([key, value]) => ["shards: " + key, value]);
  fill("statistics", [...figures, ...Object.entries(statistics)].map(([key, value]) =>
    [key.replaceAll("_", " "), value]));
}

let heard = "";
async function look() {
  let status;
  try {
    const answer = await fetch("status", { cache: "no-store", signal: AbortSignal.timeout(4000) });
    if (answer.ok) status = await answer.json();
  } catch {} // told below
  setTimeout(look, 1000);
  document.body.classList.toggle("old", !status);
  if (status) heard = new Date().toLocaleTimeString();
  const troubles = each => [each.stopped, each.lost && `has lost ${each.lost} records`]
    .filter(Boolean).map(what => `Partition ${each.partition} ${what}.`);
  write(at("trouble"), status ? [...(status.partitions ?? []).flatMap(troubles),
    ...(status.waits ?? []).filter(each => !["stopped", "window"].includes(each.reason))
      .map(each => `${each.text[0].toUpperCase()}${each.text.slice(1)}.`),
    ...status.checkpointer ? checkpointTroubles(status.checkpointer) : [],
    ...status.shards ? shardTroubles(status.shards) : []].join("\n") :
    "The process cannot be reached. " + (heard && `This is what it said at ${heard}.`));
  if (status) show(status);
}
look();
</script>
)page";

} // namespace joinery::extras
