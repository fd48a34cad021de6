// Preload this module with `node --import` to kill `conclave-agent` just before it acknowledges a message.

const client = "../../target/agent-package/dist/node_modules/@conclave/client/dist/node.js";
const { Endpoint } = await import(client);

const die = () => process.kill(process.pid, "SIGKILL");

Endpoint.prototype.acknowledge = die;
for (const method of ["messages", "inbox"]) {
  const read = Endpoint.prototype[method];
  Endpoint.prototype[method] = async function* (/** @type {unknown} */ options) {
    for await (const delivery of read.call(this, options)) yield { ...delivery, acknowledge: die };
  };
}
