// Conclave's side of the comparison, with or without an app's login. `sides.mjs` describes the interface.

import path from "node:path";
import { registerAgent } from "../../support/agents.mjs";
import { root } from "../../support/project.mjs";
import { groupId } from "../../support/envelopes.mjs";
import { SOCKET_VARIABLES } from "../support/socket_variables.mjs";
import { ConclaveClient } from "./conclave_client.mjs";
import { Runtime } from "./runtime.mjs";

/** The agent name with which a user asks for a new device. */
const NEW_DEVICE = "u-new";

/** Returns the side for the backend alone, as built in the folder `worker`. Its users are agents. */
export function conclaveSide(worker) {
  return side(worker, { entry: path.join(worker, "entry.js") }, "", (name) => ({ name, login: {} }));
}

/** Returns the side for an app that hosts that backend. Its users have a cookie and a device. */
export function loginSide(worker) {
  const app = {
    entry: path.join(import.meta.dirname, "login_worker.js"),
    alias: {
      "conclave/worker": path.join(root, "apps/cli/worker/index.js"),
      "#backend": path.join(worker, "entry.js"),
      "#verify-page": "data:text/javascript,export default ''",
    },
  };
  return side(worker, app, "/conclave", (name) => ({ name: NEW_DEVICE, login: { cookie: `user=${name}` } }));
}

/** `identify` returns the agent name that a user registers, and the headers of that user's login. */
async function side(worker, bundle, prefix, identify) {
  const variables = { ...SOCKET_VARIABLES, CONCLAVE_REQUEST_LOGGER: false };
  const runtime = await Runtime.prepare({ ...bundle, variables });
  let users = 0;
  return {
    runtime,
    newTopic: () => ({ group: groupId(), cursor: 0n }),
    async newUser() {
      users += 1;
      const { name, login } = identify(`user${users}`);
      // Each user has an address, as on Cloudflare. Users who shared one would also share a memory quota.
      const headers = { "cf-connecting-ip": `127.0.0.${users}`, ...login };
      const agent = await registerAgent(`http://127.0.0.1:${runtime.port}${prefix}`, name, { headers });
      return { headers, proof: agent.headers };
    },
    connect: (topic, user) => ConclaveClient.connect({ port: runtime.port, prefix }, topic, user),
  };
}
