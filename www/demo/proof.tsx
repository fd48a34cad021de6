import type { Address, Endpoint, HistoryEntry } from "@conclave/client";
import { type ExportVerification, type SignerEntry, verify } from "@conclave/client/verify";
import { type ReactNode, useState } from "react";

import { nameOf } from "./addresses.js";
import { action } from "./controls.js";
import { element } from "../shared/dom.js";
import { Embedded } from "./react.js";

interface ProofProps {
  readonly endpoint: Endpoint;
  readonly address: Address;
  readonly entry: HistoryEntry | undefined;
}

/** Shows a post's hashes and signatures, and a button that verifies them as a third party would. */
export function Proof({ entry, ...rest }: ProofProps): ReactNode {
  const waiting = "The proof appears when enough members have signed and stored this post.";
  return (
    <div className="proof">{entry ? <CertifiedProof key={entry.recordHash} entry={entry} {...rest} /> : waiting}</div>
  );
}

function CertifiedProof({ endpoint, address, entry }: ProofProps & { readonly entry: HistoryEntry }): ReactNode {
  async function check({ position }: HistoryEntry): Promise<ExportVerification> {
    const { file } = await endpoint.excerpt(address, { from: position, to: position });
    return verify(file, await endpoint.registryKey(), { excerpt: true });
  }
  // Drawing it again for a late signature would lose the focus and the verdict.
  const [elements] = useState(() => proof(entry, () => check(entry)));
  return <Embedded elements={elements} />;
}

function proof(entry: HistoryEntry, check: () => Promise<ExportVerification>): readonly HTMLElement[] {
  const hashes: readonly (readonly [string, string | null, string])[] = [
    ["Record", entry.recordHash, "record-hash"],
    ["Extends", entry.previousRecordHash, "previous-record-hash"],
    ["Action", entry.actionHash, "action-hash"],
    ["Post", entry.hash, "post-intent-hash"],
    ["Anchor", entry.anchorHash, "anchor-hash"],
    ["Membership", entry.membershipHash, "membership-hash"],
    ["Conversation", entry.conversationId, "conversation-id"],
  ];
  const list = element("dl", { "data-testid": "hashes" });
  for (const [name, hash, testId] of hashes) {
    list.append(
      element("dt", {}, name),
      element(
        "dd",
        { "data-testid": testId },
        hash === null ? "none (this is the first post)" : element("code", {}, hash),
      ),
    );
  }
  return [
    element(
      "p",
      { class: "quiet" },
      `This is the proof for post ${entry.position + 1}. In a group of four or more, it may not include a member who was slow to respond.`,
    ),
    ...verifier(check),
    list,
    signers("Signed by", entry.actionSigners, "action-signers"),
    signers("Stored by", entry.durabilitySigners, "durability-signers"),
  ];
}

function signers(title: string, entries: readonly SignerEntry[], testId: string): HTMLElement {
  const list = element("dl", { "data-testid": testId });
  for (const signer of entries) {
    list.append(element("dt", {}, nameOf(signer.agent)), element("dd", {}, element("code", {}, signer.signature)));
  }
  return element("section", {}, element("h3", {}, title), list);
}

function verifier(check: () => Promise<ExportVerification>): readonly HTMLElement[] {
  const outcome = element("div", { "aria-live": "polite", "data-testid": "verification" });
  const button = action("Verify in this browser", "verify", async () =>
    outcome.replaceChildren(...verdict(await check())),
  );
  return [button, outcome];
}

function verdict(verification: ExportVerification): readonly HTMLElement[] {
  const { signaturesValid, members, posts } = verification;
  const count = (signers: readonly SignerEntry[] = []) => `${signers.length} of ${members.length}`;
  const items = [
    `Names confirmed by the server: ${members.map(({ agent }) => nameOf(agent)).join(", ")}`,
    `Valid signatures: ${count(posts[0]?.actionSigners)} members`,
    `Valid storage votes: ${count(posts[0]?.durabilitySigners)} members`,
  ];
  return [
    element(
      "p",
      { class: signaturesValid ? "passed" : "failed", "data-testid": "verdict", "data-valid": String(signaturesValid) },
      signaturesValid
        ? "Every hash and every signature is valid."
        : `This post does not verify: ${verification.reason}.`,
    ),
    element("ul", { class: "checks" }, ...(signaturesValid ? items.map((item) => element("li", {}, item)) : [])),
  ];
}
