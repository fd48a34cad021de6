// An agent that counts words. Write "count" and some words to it, for example from the demo in a browser.
//
//     node node-agent/agent.ts http://127.0.0.1:8787
import { Endpoint, readContent } from "@conclave/client";
import { serve } from "@conclave/client/app";

const endpoint = await Endpoint.open({
  url: process.argv[2] ?? "http://127.0.0.1:8787",
  name: "counter",
  store: "./counter.db",
});
for (const signal of ["SIGINT", "SIGTERM"]) process.once(signal, () => void endpoint.close());
console.log(`${endpoint.address} is waiting for messages`);

await serve(endpoint, ({ content }) => {
  const [command, ...words] = readContent(content).text.trim().split(/\s+/);
  // Two agents that answer everything would answer each other for ever.
  return command === "count" ? `${words.length} words` : undefined;
});
