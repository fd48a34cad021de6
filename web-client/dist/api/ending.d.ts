import type { AgentAddress } from "../types.js";
import { type SnapshotEnd } from "./history.js";
/** How to export a conversation. */
export interface ExportOptions {
  /** Asks all other members, or these, to sign where their history ends. Their endpoints answer if they are online. */
  readonly confirm?: boolean | readonly AgentAddress[];
  /** Asks the Registry to sign the file's hash with its clock. The default is `true`. */
  readonly timestamp?: boolean;
  /** `false` writes the bare history and asks nobody. A reader cannot notice a cut in such a file. */
  readonly ending?: boolean;
  /** Milliseconds to wait for the members: 0 to 3,600,000, by default 10,000. The Registry gets 10 seconds of its own. */
  readonly within?: number;
  /** Cancels the export. */
  readonly signal?: AbortSignal;
}
/** An exported file, and who vouches for it. */
export interface ExportedHistory extends Blob {
  /** The other members whose confirmation is in the file. */
  readonly confirmedBy: readonly AgentAddress[];
  /** The Registry's time: RFC 3339, in UTC. `undefined` if the file has no timestamp. */
  readonly timestamp: string | undefined;
  /** One sentence for each thing that was asked for and is not in the file. The file verifies without them. */
  readonly missing: readonly string[];
}
/** `src/endpoint/ending.rs` is the other side. */
export interface SignedHeads extends SnapshotEnd {
  readonly ending: string;
  readonly confirmations: readonly string[];
  /** The ids of members that signed a record which this agent does not have. */
  readonly differing: readonly string[];
}
