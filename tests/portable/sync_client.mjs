// SPDX-License-Identifier: Apache-2.0
// Downloads a list, edits it and syncs again: node sync_client.mjs MODULE PORT
import assert from "node:assert/strict";
import { randomInt } from "node:crypto";

const [module, port] = process.argv.slice(2);
const app = await (await import(module)).default();

async function post(body) {
    const response = await fetch(`http://127.0.0.1:${port}/sync`, { method: "POST", body });
    return new Uint8Array(await response.arrayBuffer());
}

async function sync(send) {
    let trips = 0;
    app._begin_sync(randomInt(2 ** 32));
    for (let size = app._next_request(); size > 0; size = app._next_request()) {
        const from = app._buffer_of(size);
        const reply = await send(app.HEAPU8.slice(from, from + size));
        const to = app._buffer_of(reply.length); // first, since it can replace HEAPU8
        app.HEAPU8.set(reply, to);
        app._receive_reply();
        ++trips;
    }
    return { isDone: Boolean(app._is_done()), trips };
}

assert.deepEqual(await sync(() => new Uint8Array(20)), { isDone: false, trips: 1 });
assert((await sync(post)).isDone);
app._edit();
assert((await sync(post)).isDone);
// One round trip means that both platforms compute the same fingerprint.
assert.deepEqual(await sync(post), { isDone: true, trips: 1 });
app._print_items();
