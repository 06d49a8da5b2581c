// SPDX-License-Identifier: Apache-2.0
// The client under Node.js: node sync_client.mjs MODULE PORT
import { runScenario } from "./scenario.mjs";

const [module, port] = process.argv.slice(2);
const app = await (await import(module)).default();
await runScenario(app, `http://127.0.0.1:${port}/sync`);
