#!/usr/bin/env -S node --disable-warning=TimeoutNegativeWarning
// SPDX-License-Identifier: Apache-2.0
// The workloads of ../sets on automerge-repo. See ../../merkle/README.md.
import { setTimeout as sleep } from "node:timers/promises";
import { ImmutableString, NetworkAdapter, Repo, cbor, splice } from "@automerge/automerge-repo";

/** Records in memory, by the first part of their key, so that a range is found at once. */
class MemoryStorage {
    #groups = new Map();

    #groupOf(key) {
        return this.#groups.getOrInsertComputed(key[0], () => new Map());
    }
    async load(key) {
        return this.#groupOf(key).get(key.join("/"))?.data;
    }
    async save(key, data) {
        this.#groupOf(key).set(key.join("/"), { key, data });
    }
    async remove(key) {
        this.#groupOf(key).delete(key.join("/"));
    }
    async loadRange(prefix) {
        const chunks = [...this.#groupOf(prefix).values()];
        return chunks.filter(({ key }) => prefix.every((part, i) => key[i] === part));
    }
    async removeRange(prefix) {
        for (const { key } of await this.loadRange(prefix)) await this.remove(key);
    }
}

/** One end of a connection. It sends CBOR, as the WebSocket adapter does. */
class End extends NetworkAdapter {
    underWay = [];
    sentBytes = 0;

    isReady() {
        return true;
    }
    async whenReady() {}
    connect(peerId, peerMetadata) {
        this.identity = { peerId, peerMetadata };
    }
    disconnect() {}
    send(message) {
        const bytes = Uint8Array.from(cbor.encode(message));
        this.sentBytes += bytes.length;
        this.underWay.push(bytes);
    }
}

class Connection {
    ends = [new End(), new End()];

    static async between(device, server) {
        const link = new Connection();
        device.networkSubsystem.addNetworkAdapter(link.ends[0]);
        server.networkSubsystem.addNetworkAdapter(link.ends[1]);
        while (!link.ends.every((end) => end.identity)) await sleep(1);
        for (const [from, to] of link.#directions) to.emit("peer-candidate", from.identity);
        return link;
    }

    get #directions() {
        return [this.ends, this.ends.toReversed()];
    }
    get totalBytes() {
        return this.ends[0].sentBytes + this.ends[1].sentBytes;
    }
    resetCounts() {
        for (const end of this.ends) end.sentBytes = 0;
    }
    /** Returns the number of messages. */
    deliver() {
        const batches = this.#directions.map(([from, to]) => [from.underWay.splice(0), to]);
        for (const [batch, to] of batches)
            for (const bytes of batch) to.emit("message", cbor.decode(bytes));
        return batches[0][0].length + batches[1][0].length;
    }
    cut() {
        for (const [from, to] of this.#directions) to.emit("peer-disconnected", from.identity);
    }
}

// A repo delays a sync or a save until 100 ms after the last one. Moving the clock skips that wait.
const realNow = Date.now;
let skippedMs = 0;
Date.now = () => realNow() + skippedMs;

/** Until nothing is under way. Returns the round trips. */
async function run(...links) {
    for (let trips = 0; ; trips += 0.5) {
        await sleep(1);
        await sleep(1); // for what the timers of the first one have begun
        if (links.map((link) => link.deliver()).every((count) => count === 0)) return trips;
    }
}

async function cpuNs(work) {
    const before = process.threadCpuUsage();
    await work();
    const { user, system } = process.threadCpuUsage(before);
    return 1000 * (user + system);
}

/** The letters of prose() in ../sets/notes.hpp. */
function prose(letters) {
    const alphabet = "etaoinshrdlucmf ";
    let random = 1;
    const nextLetter = () => alphabet[(random = (random * 48271) % 2147483647) % alphabet.length];
    return Array.from({ length: letters }, nextLetter).join("");
}

const field = new ImmutableString("some twenty letters.");

// Each message names both peers, so their ids are as short as can be.
const newRepo = (peerId, options) => new Repo({ storage: new MemoryStorage(), peerId, ...options });

async function writeNotes(repo, count, letters) {
    const body = prose(letters);
    const notes = Array.from({ length: count }, () =>
        repo.create({ fields: { title: field }, body }),
    );
    await repo.flush();
    return notes;
}

function requireCopies(repo, notes) {
    for (const note of notes)
        if (repo.handles[note.documentId]?.heads().join() !== note.heads().join())
            throw new Error("a document differs");
}

/** Connects the two, and measures both until they rest. */
async function measureSync(name, device, server, notes) {
    await sleep(200); // for the delayed saves of earlier work
    let link, trips;
    const ns = await cpuNs(async () => {
        link = await Connection.between(device, server);
        trips = await run(link);
    });
    link.cut();
    requireCopies(device, notes);
    requireCopies(server, notes);
    return {
        [name]: ns,
        [`${name}-trips`]: trips,
        [`${name}-bytes`]: link.totalBytes,
        [`${name}-bytes-each`]: link.totalBytes / notes.length,
    };
}

/** A server that offers nothing by itself, which halves the bytes of a reconnect. */
const quiet = { shareConfig: { announce: async () => false, access: async () => true } };

async function upload(count, letters) {
    const device = newRepo("a");
    const notes = await writeNotes(device, count, letters);
    return measureSync("upload", device, newRepo("s", quiet), notes);
}

async function download(count, letters) {
    await upload(200, letters); // lets the JIT compilers work
    const server = newRepo("s");
    const notes = await writeNotes(server, count, letters);
    return measureSync("download", newRepo("a"), server, notes);
}

/** Neither side restarts, so both keep their documents and sync states in memory. */
async function reconnects(count, letters) {
    const [device, server] = [newRepo("a"), newRepo("s", quiet)];
    const notes = await writeNotes(device, count, letters);
    await measureSync("upload", device, server, notes);
    const equal = await measureSync("equal", device, server, notes);
    const copies = notes.map((note) => server.handles[note.documentId]);
    copies[0].change((content) => (content.fields.s = field));
    return { ...equal, ...(await measureSync("server-1", device, server, copies)) };
}

async function typing(letters, readerCount, keys) {
    const [writer, server] = [newRepo("w"), newRepo("s")];
    const readers = Array.from({ length: readerCount }, (_, i) => newRepo(String(i)));
    const links = await Promise.all(
        [writer, ...readers].map((each) => Connection.between(each, server)),
    );
    const [note] = await writeNotes(writer, 1, letters);
    let length = letters;
    const typeKeys = async () => {
        for (let key = 0; key < keys; ++key) {
            skippedMs += 200;
            note.change((content) => splice(content, ["body"], length++, 0, "x"));
            await run(...links);
            for (const reader of readers) requireCopies(reader, [note]);
        }
    };
    await run(...links);
    await sleep(200);
    await typeKeys(); // lets the JIT compilers work
    for (const link of links) link.resetCounts();
    return {
        keystroke: (await cpuNs(typeKeys)) / keys,
        "writer-bytes": links[0].totalBytes / keys,
        "reader-bytes": links.at(-1).totalBytes / keys,
    };
}

const [workload, ...numbers] = process.argv.slice(2);
const figures = await { upload, download, reconnects, typing }[workload](...numbers.map(Number));
console.log(Object.entries(figures).flat().join(" "));
process.exit();
