// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <joinery/extras/http_server.hpp>

#include <optional>
#include <string>
#include <string_view>

namespace live {

inline constexpr std::string_view page_html = R"page(<!doctype html>
<html lang="en">
<meta charset="utf-8">
<meta name="viewport" content="width=device-width, initial-scale=1">
<title>Joinery: live windows</title>
<link rel="icon" href="data:,">
<link rel="stylesheet" href="page.css">
<h1>Requests per window</h1>
<p id="state" role="status">Waiting for the first window.</p>
<p id="workers"></p>
<div id="chart" aria-hidden="true"></div>
<p id="axis"><span></span><span></span></p>
<p id="legend"><span class="s2">up to 2xx</span><span class="s3">3xx</span>
  <span class="s4">4xx</span><span class="s5">5xx</span><span class="kill">SIGKILL</span>
  <span id="scale"></span></p>
<div class="wide" tabindex="0" role="region" aria-label="The latest windows"><table>
  <thead><tr><th>Start (UTC)<th>Requests<th>4xx<th>5xx<th>Clients<th>Top paths</thead>
  <tbody id="windows"></tbody>
</table></div>
<h2>Events</h2>
<pre id="story"></pre>
<script src="page.js"></script>
)page";

inline constexpr std::string_view page_css = R"page(
:root { color-scheme: light dark; }
body { margin: 0 auto; max-width: 60rem; padding: 1rem; font: 1rem/1.4 system-ui, sans-serif; }
h1 { font-size: 1.5rem; margin: 0; }
h2 { font-size: 1.1rem; }
p { margin: .4rem 0; }
#workers, #legend, #axis { display: flex; flex-wrap: wrap; gap: 0 1rem; }
#axis { justify-content: space-between; font-size: .85rem; }
.s2 { --color: #4d94e6; } .s3 { --color: #a9cff8; }
.s4 { --color: #dba531; } .s5 { --color: #c4202b; }
#legend span { border-left: .8rem solid var(--color); padding-left: .3rem; }
#legend :is(.kill, #scale) { border: 0; }
#chart { display: flex; gap: 2px; height: 14rem; margin-top: 1rem; padding-top: 1.5rem;
  border-bottom: 1px solid gray; }
#chart div { flex: 1; min-width: 0; display: flex; flex-direction: column-reverse;
  align-items: center; }
#chart span { width: 100%; flex: none; background: var(--color); }
#legend .kill::before, #chart .kill::after { content: "\25bc\a0"; }
.wide { overflow-x: auto; }
table { border-collapse: collapse; width: 100%; font-variant-numeric: tabular-nums; }
th, td { padding: .25rem .5rem; text-align: left; border-bottom: 1px solid #8884; }
td { max-width: 26rem; overflow: hidden; text-overflow: ellipsis; white-space: nowrap; }
pre { white-space: pre-wrap; overflow-wrap: anywhere; }
)page";

// What comes from the logs is written with textContent only.
inline constexpr std::string_view page_js = R"page("use strict";
const at = id => document.getElementById(id);
const make = (tag, properties, ...children) => {
  const made = Object.assign(document.createElement(tag), properties);
  made.append(...children);
  return made;
};
const utc = window => new Date(window.start * 1000).toISOString().slice(0, 19).replace("T", " ");
const number = value => value.toLocaleString("en");

function show({ windows, kills, workers, story, verdict }) {
  const most = Math.max(0, ...windows.map(each => each.hits));
  at("state").textContent =
    verdict || (windows.length ? "Running." : "Waiting for the first window.");
  at("scale").textContent = `highest bar: ${number(most)}`;
  at("workers").replaceChildren(...workers.map(({ name, address }) => address ?
    make("a", { href: `http://${address}/`, textContent: name }) :
    make("s", { textContent: name })));
  // A kill marks the first window that was emitted after it.
  const bars = windows.map((each, i) => make("div",
    { title: `${utc(each)}: ${each.hits}`,
      className: kills.some(last => last < each.start && !(windows[i - 1]?.start > last)) ?
        "kill" : "" },
    ...each.classes.map((hits, kind) => {
      const part = make("span", { className: "s" + (kind + 2) });
      part.style.height = 100 * hits / most + "%";
      return part;
    })));
  while (bars.length < 14 && !verdict) bars.push(make("div"));
  at("chart").replaceChildren(...bars);
  if (windows.length) {
    at("axis").firstChild.textContent = utc(windows[0]);
    at("axis").lastChild.textContent = bars.length > windows.length ? "" : utc(windows.at(-1));
  }
  at("windows").replaceChildren(...windows.slice(-8).reverse().map(each => make("tr", {},
    ...[utc(each), ...[each.hits, each.classes[2], each.classes[3], each.clients].map(number),
      each.paths.map(([path]) => path).join("\u2003")]
      .map(text => make("td", { textContent: text, title: text })))));
  at("story").textContent = story.join("\n");
}

let shown = "";
async function look() {
  try {
    const text = await (await fetch("windows")).text();
    if (text !== shown) show(JSON.parse(shown = text));
    setTimeout(look, 500);
  } catch {
    at("state").textContent += " The demo has ended.";
  }
}
look();
)page";

// The files of the page that draws /windows.
inline std::optional<joinery::extras::http_page> page_file(std::string_view path) {
    using joinery::extras::http_page;
    if (path == "/page.css") return http_page{"text/css", std::string(page_css)};
    if (path == "/page.js") return http_page{"text/javascript", std::string(page_js)};
    if (path != "/") return std::nullopt;
    return http_page{"text/html; charset=utf-8", std::string(page_html),
                     "default-src 'self'; img-src data:; base-uri 'none'; frame-ancestors 'none'"};
}

} // namespace live
