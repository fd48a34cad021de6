/**
 * Lists the approval requests that are still open on this device. The push handler shows these, and closes the notifications of all
 * others.
 */
import type { Endpoint } from "../../endpoint/index.js";
import { type Listed, RECEIVED_INDEX } from "../../rules/approvals/received.js";
import { END_OF_TIME } from "../../rules/util/time.js";
import type { AgentAddress } from "../../rules/types.js";
import { ReceivedRequests } from "../approvals/received_requests.js";
import { RequestReceiver } from "../approvals/request_receiver.js";
import { scan, timeIn } from "../tables/table.js";

/** Stores the new requests and outcomes of these askers, and returns the `hash` of each post whose request this device can still decide. */
export async function openRequests(endpoint: Endpoint, askers: ReadonlySet<AgentAddress>): Promise<Set<string>> {
  await new RequestReceiver(endpoint, askers).catchUp();
  const open = new Set<string>();
  for await (const entry of scan(endpoint, RECEIVED_INDEX.byEnd)) {
    if (END_OF_TIME - timeIn(entry) < endpoint.now()) break;
    const { delivered, own, endings } = (await endpoint.part(ReceivedRequests).table.find(entry.target)) as Listed;
    if (own === undefined && endings.length === 0 && delivered.post !== undefined) open.add(delivered.post);
  }
  return open;
}
