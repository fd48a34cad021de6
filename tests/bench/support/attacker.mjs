// The child process of `tests/bench/attacks.mjs`. It runs one attack, so that the attacker's event loop delays no measurement.

import { once } from "node:events";

const [module, url, address] = process.argv.slice(2);
const { attack } = await import(module);
const stop = new AbortController();
process.on("disconnect", () => process.exit());
process.send("ready");
await once(process, "message");
process.once("message", () => stop.abort());
process.send(await attack({ url, address, signal: stop.signal }));
