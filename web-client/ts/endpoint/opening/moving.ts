/**
 * An agent must never run in two places, because the copies could sign different posts for one position. So it *moves*: it ends for good in
 * its store, and travels as an encrypted file. This implements both ends, `Endpoint.move` and `Endpoint.arrive`. `hosts/keys/move.ts` copies
 * the store.
 */
import { ConclaveError, invalidOptions } from "../../rules/errors.js";
import type { Host } from "../../hosts/host.js";
import { checkPassphrase, packStore, readMovedAgent, unpackStore } from "../../hosts/keys/move.js";
import { selectHost } from "../../hosts/select.js";
import type { EndpointSettings } from "../../owner/settings.js";
import type { EndpointClient } from "../../tabs/endpoint_client.js";
import type { OpeningOptions } from "./open_options.js";
import { abortable } from "../../rules/util/abort.js";
import { identify } from "../../deployment/deployment.js";
import { connectionOf } from "./opening.js";

/** Ends the agent in its store, and returns its file. */
export async function moveAgent(
  host: Host,
  { url, store, user }: EndpointSettings,
  client: EndpointClient,
  passphrase: string,
): Promise<Blob> {
  if (user !== undefined) throw invalidOptions("a device does not move: log in on the other one");
  checkPassphrase(passphrase);
  await client.call("retire", [url]).catch((thrown: unknown) => {
    // The end of the endpoint can overtake the response.
    if (!(thrown instanceof ConclaveError && thrown.code === "moved")) throw thrown;
  });
  await client.closed;
  return packStore(host, store, passphrase);
}

/** Creates the store of a moved agent, and returns the options that open it. */
export async function unpackAgent<Opened>(
  file: Blob | BufferSource,
  passphrase: string,
  options: Partial<OpeningOptions<Opened>>,
): Promise<OpeningOptions<Opened>> {
  const [host, named] = selectHost(options);
  const { backend, url, signal, credential, headers, fetch } = options;
  // A stranger's file could name any server.
  if ((backend ?? url) === undefined && (credential ?? headers ?? fetch) !== undefined) {
    throw invalidOptions("pass `url` too: credentials are not sent to an address from a file");
  }
  const moved = await abortable(readMovedAgent(file, passphrase), signal);
  const name = moved.agent.agent_name;
  if ((options.name ?? name) !== name) throw invalidOptions(`the file has the agent ${name}: leave out \`name\``);
  const address = backend === undefined ? (url ?? moved.url) : url;
  // The caller has chosen this agent for this address. The server had no say in that.
  const opening = { confirmAddress: true, ...options, name, url: address } as OpeningOptions<Opened>;
  const connection = connectionOf(opening);
  await unpackStore(
    host,
    named ?? (await host.defaultStore(await identify(host, connection, signal), connection.url, name)),
    moved,
  );
  return opening;
}
