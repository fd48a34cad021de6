// An agent that counts words. Write "count" and some words to it, for example from the demo in a browser.
//
//     node node-agent/agent.ts http://127.0.0.1:8787
import { Endpoint, ConclaveError, withContext } from "@conclave/client";

const endpoint = await Endpoint.open({
  url: process.argv[2] ?? "http://127.0.0.1:8787",
  name: "counter",
  store: "./counter.db",
});
for (const signal of ["SIGINT", "SIGTERM"]) process.once(signal, () => void endpoint.close());
console.log(`${endpoint.address} is waiting for messages`);

for await (const { message, acknowledge } of endpoint.messages()) {
  const [command, ...words] = message.content.flatMap((part) =>
    part.type === "text" ? part.text.trim().split(/\s+/) : [],
  );
  // The context says which post the reply follows. An export needs that to be green.
  const count = withContext(`${words.length} words`, { at: endpoint.now(), after: message.hash });
  // Two agents that answer everything would answer each other for ever.
  const reply = command === "count" ? endpoint.send(message.address, count) : Promise.resolve();
  // Not awaited: a reply waits for the other members, and one who has left must not hold up everybody else.
  reply.catch(unlessStored).then(acknowledge).catch(console.error);
}

function unlessStored(error: unknown): void {
  if (!(error instanceof ConclaveError && error.code === "delivery-pending")) throw error;
}
