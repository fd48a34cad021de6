/**
 * Implements `Endpoint.transferOut` and `Endpoint.transferIn`. An agent must never run in two places, because the
 * copies could sign different posts for the same position. *Moving* an agent therefore disables it permanently in its
 * old store, and transfers it as an encrypted file. The store itself is copied by `hosts/keys/store_transfer.ts`.
 */
import { ConclaveError, invalidOptionsError } from "../../rules/errors.js";
import type { StorageHost } from "../../hosts/host.js";
import { checkPassphrase, packStore, readTransferFile, unpackStore } from "../../hosts/keys/store_transfer.js";
import { selectHost } from "../../hosts/select_host.js";
import type { EndpointSettings } from "../../owner/settings.js";
import type { EndpointClient } from "../../tabs/endpoint_client.js";
import type { OpeningOptions } from "./open_options.js";
import { abortable } from "../../rules/util/abort.js";
import { resolveIdentifier } from "../../deployment/deployment.js";
import { resolveConnection } from "./open_endpoint.js";

/**
 * Permanently disables the agent in its store, and returns the encrypted file with which it can be set up elsewhere.
 */
export async function transferAgentOut(
  host: StorageHost,
  { url, store, user }: EndpointSettings,
  client: EndpointClient,
  passphrase: string,
): Promise<Blob> {
  if (user !== undefined)
    throw invalidOptionsError("a user's device cannot be moved: log in on the new device instead");
  checkPassphrase(passphrase);
  if ((await client.call("listUnsent", [])).some(({ hasFiles }) => hasFiles))
    throw new ConclaveError(
      "delivery-pending",
      "a post's files are not uploaded yet: wait for that, or remove the post",
    );
  await client.call("retire", [url]).catch((thrown: unknown) => {
    // The endpoint may shut down with `moved` before the response arrives.
    if (!(thrown instanceof ConclaveError && thrown.code === "moved")) throw thrown;
  });
  await client.closed;
  return packStore(host, store, passphrase);
}

/** Creates a store from the file of a moved agent, and returns the options for opening it. */
export async function transferAgentIn<Opened>(
  file: Blob | BufferSource,
  passphrase: string,
  options: Partial<OpeningOptions<Opened>>,
): Promise<OpeningOptions<Opened>> {
  const [host, named] = selectHost(options);
  const { backend, url, signal, credential, headers, fetch } = options;
  // Never send credentials to the URL recorded in the file, because an untrusted file could name any server.
  if ((backend ?? url) === undefined && (credential ?? headers ?? fetch) !== undefined) {
    throw invalidOptionsError("pass `url` too: credentials are not sent to an address from a file");
  }
  const moved = await abortable(readTransferFile(file, passphrase), signal);
  const name = moved.agent.agent_name;
  if ((options.name ?? name) !== name) throw invalidOptionsError(`the file contains the agent ${name}: omit \`name\``);
  const address = backend === undefined ? (url ?? moved.url) : url;
  // Skip the confirmation of a new deployment address, because it comes from the caller's options or file, not from a
  // server's claim to be the deployment.
  const opening = { confirmAddress: true, ...options, name, url: address } as OpeningOptions<Opened>;
  const connection = resolveConnection(opening);
  await unpackStore(
    host,
    named ?? (await host.defaultStore(await resolveIdentifier(host, connection, signal), connection.url, name)),
    moved,
  );
  return opening;
}
