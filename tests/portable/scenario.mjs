// SPDX-License-Identifier: Apache-2.0
// Downloads a list, edits it and syncs again, under Node.js or in a page.

function expect(holds, what) {
    if (!holds) throw new Error(what);
}

async function sync(app, send) {
    let trips = 0;
    app._begin_sync();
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

// `app` is an instance of sync_client.cpp. It prints the list at the end.
export async function runScenario(app, url) {
    async function post(body) {
        const response = await fetch(url, { method: "POST", body });
        expect(response.ok, `${url} answers ${response.status}`);
        return new Uint8Array(await response.arrayBuffer());
    }

    const damaged = await sync(app, () => new Uint8Array(20));
    expect(!damaged.isDone && damaged.trips === 1, "a damaged reply does not end the sync");
    expect((await sync(app, post)).isDone, "the download fails");
    app._edit();
    expect((await sync(app, post)).isDone, "the upload fails");
    // One round trip means that both platforms compute the same fingerprint.
    const again = await sync(app, post);
    expect(again.isDone && again.trips === 1, `equal lists sync as ${JSON.stringify(again)}`);
    app._print_items();
}
