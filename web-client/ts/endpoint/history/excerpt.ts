/**
 * Exports an *excerpt*: consecutive posts between an export's header and the Registry's timestamp. It lets an app prove
 * one exchange, such as an approval, without disclosing the rest of the conversation (decision 0039).
 */
import { canonicalAddress, checkAddress } from "../../rules/addresses.js";
import { hasCode, invalidOptionsError, unavailableError } from "../../rules/errors.js";
import { readDescriptor, type TimestampLine } from "../../rules/evidence/history_lines.js";
import { type SignerState, signerStates } from "../../rules/evidence/signer_states.js";
import type { Address } from "../../rules/types.js";
import { abortable } from "../../rules/util/abort.js";
import { describeError } from "../../rules/util/foreign_error.js";
import type { EndpointClient } from "../../tabs/endpoint_client.js";
import { checkpointLines, fetchTimestampLine, headerLine } from "./export_metadata_lines.js";
import { exportRange, isNonNegativeInteger } from "../../store/history.js";
import { type ExportingAgent, resolveUserIds } from "./member_user_ids.js";

/** Options for `Endpoint.excerpt`. A position counts from 0, as in a history entry or a proof. */
export interface ExcerptOptions {
  /** The position of the first post to include. */
  readonly from: number;
  /** The position of the last post to include. It must be at least `from`. */
  readonly to: number;
  /** Cancels the export. */
  readonly signal?: AbortSignal;
}

/** The result of `Endpoint.excerpt`. */
export interface Excerpt {
  /** The unencrypted file. Save it with the extension `.jsonl`. */
  readonly file: Blob;
  /** Each member's state according to the file's timestamp. */
  readonly states: readonly SignerState[];
}

/** @internal */
export async function exportExcerpt(
  client: EndpointClient,
  own: ExportingAgent,
  address: Address,
  options: ExcerptOptions | undefined,
): Promise<Excerpt> {
  checkAddress(address);
  const { from, to, signal } = options ?? {};
  if (!isNonNegativeInteger(from) || !isNonNegativeInteger(to) || from > to)
    throw invalidOptionsError("`from` and `to` must be positions of posts, with `from` at most `to`");
  const { descriptor, history } = await exportRange(client, address, from, to, signal);
  const { members } = readDescriptor(descriptor);
  const { users, missing } = await resolveUserIds(client, members.values(), own, signal);
  if (missing.length > 0) throw unavailableError(missing.join(" "));
  const header = headerLine("excerpt", await client.call("registryKey", [], signal), users.values(), true);
  const range = { from, end: to + 1, timestamped: true };
  const checkpoints = await checkpointLines(client, canonicalAddress(address, own.address), range, signal);
  const body = new Blob([`${header}\n`, history, checkpoints]);
  const timestamp = await abortable(fetchTimestampLine(client, body, members), signal).catch((cause: unknown) => {
    signal?.throwIfAborted();
    if (hasCode(cause, "device-retired")) throw cause;
    throw unavailableError(`the Registry did not provide a timestamp (${describeError(cause)})`, cause);
  });
  return {
    file: new Blob([body, `${timestamp}\n`], { type: history.type }),
    states: signerStates(members.values(), JSON.parse(timestamp) as TimestampLine),
  };
}
