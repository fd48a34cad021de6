// Measures the longest chain of nested invocations while two agents, hosted in the same Worker as their backend, reply
// to each other.

import { reportCount } from "../support/figures.mjs";
import { eventually } from "./fixture.mjs";

export async function measure({ objects }, scaled) {
  await objects.listen();
  const variables = { CONCLAVE_IDENTIFIER: "depth", CONCLAVE_ALLOW_ANONYMOUS: "true", CONCLAVE_LIMITS_FACTOR: "100" };
  await objects.start(variables, "tests/support/agent_objects/with_backend.js");
  for (const name of ["ping", "pong"]) await objects.call(name, "start");
  // Each agent replies to a number with the next lower one, so starting from an even number, `ping` receives the last
  // message.
  const messages = 2 * scaled(100);
  await objects.limits.take();
  await objects.call("ping", "say", "agent:pong", String(messages));
  await eventually("the last message", async () => (await objects.call("ping", "log")).handled.includes("1"));
  const { depth } = await objects.limits.take();
  reportCount(`nested Worker invocations while two agents exchange ${messages} messages`, depth, "invocations", {
    goal: 8,
  });
}
