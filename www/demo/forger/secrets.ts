/**
 * Reads the forging member's secrets from its own store. The client has no public API for this, so this module imports
 * its internals.
 */
import type { Endpoint } from "@conclave/client";
import { ed25519 } from "@noble/curves/ed25519.js";
import { hkdf } from "@noble/hashes/hkdf.js";
import { sha256 } from "@noble/hashes/sha2.js";

import { fromBase64url } from "../../../web-client/ts/rules/util/base64url.js";
import type { Member } from "../../../web-client/ts/rules/evidence/history_lines.js";
import { browser } from "../../../web-client/ts/hosts/browser/browser.js";
import { singleRowAccessor } from "../../../web-client/ts/hosts/row_access.js";
import { deriveSharedSecret, keyInfo } from "./bytes.js";

/**
 * Returns the seed of the forging member's signing key, and the secret of one of its conversations. `members` must be
 * in the same order as in the conversation's membership.
 */
export async function readSecrets(store: string, liar: Endpoint, conversationId: string, members: readonly Member[]) {
  const read = async (table: string, key: string, field: string): Promise<string> =>
    JSON.parse(new TextDecoder().decode((await singleRowAccessor(browser, store, table, [key]).read()) as Uint8Array))[
      field
    ];
  const unwrapped = await browser.vault(store).unwrap(await read("local", "agent", "seed"));
  if (unwrapped === undefined) throw new Error(`The key of ${liar.name} cannot be read.`);
  const seed = fromBase64url(unwrapped);
  // The first two members each derive the secret from their own private key and the other's public key. Any other
  // members receive the secret and store it.
  const partner = members[1 - members.findIndex(({ agent }) => agent === liar.address)];
  const secret =
    partner === undefined
      ? fromBase64url(await read("watched_conversations", conversationId, "secret"))
      : hkdf(
          sha256,
          deriveSharedSecret(ed25519.utils.toMontgomerySecret(seed), partner),
          undefined,
          keyInfo("conversation-secret", conversationId),
          32,
        );
  return { seed, secret };
}
