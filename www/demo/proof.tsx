import type { Address, Endpoint, HistoryEntry } from "@conclave/client";
import { type ExportVerification, type SignerEntry, verify } from "@conclave/client/verify";
import { type ReactNode, useState } from "react";

import { agentName } from "./addresses.js";
import { actionButton } from "./controls.js";
import { element } from "../shared/dom.js";
import { DomElements } from "./react.js";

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
  // Render the proof only once, because re-rendering when a late signature arrives would reset the focus and the
  // verification result.
  const [elements] = useState(() => renderProof(entry, () => check(entry)));
  return <DomElements elements={elements} />;
}

function renderProof(entry: HistoryEntry, check: () => Promise<ExportVerification>): readonly HTMLElement[] {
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
    ...renderVerifyButton(check),
    list,
    renderSigners("Signed by", entry.actionSigners, "action-signers"),
    renderSigners("Stored by", entry.durabilitySigners, "durability-signers"),
  ];
}

function renderSigners(title: string, entries: readonly SignerEntry[], testId: string): HTMLElement {
  const list = element("dl", { "data-testid": testId });
  for (const signer of entries) {
    list.append(element("dt", {}, agentName(signer.agent)), element("dd", {}, element("code", {}, signer.signature)));
  }
  return element("section", {}, element("h3", {}, title), list);
}

function renderVerifyButton(check: () => Promise<ExportVerification>): readonly HTMLElement[] {
  const outcome = element("div", { "aria-live": "polite", "data-testid": "verification" });
  const button = actionButton("Verify in this browser", "verify", async () =>
    outcome.replaceChildren(...renderVerdict(await check())),
  );
  return [button, outcome];
}

function renderVerdict(verification: ExportVerification): readonly HTMLElement[] {
  const { signaturesValid, members, posts } = verification;
  const count = (signers: readonly SignerEntry[] = []) => `${signers.length} of ${members.length}`;
  const items = [
    `Names confirmed by the server: ${members.map(({ agent }) => agentName(agent)).join(", ")}`,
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
