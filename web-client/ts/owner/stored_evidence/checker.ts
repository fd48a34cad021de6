/** Verifies batches of stored evidence on this thread. The rules are in `engine/startup/evidence_batch.rs`. */
import type { Core } from "../../core.js";
import { nextTask } from "../../util/pause.js";
import { type Bytes, platformVerifier } from "./signatures.js";

/** Resolves to whether a batch is valid. Rejects if the batch could not be checked. */
export type Check = (batch: Bytes) => Promise<boolean>;

/** Creates a {@link Check} that takes its batches in order. */
export function localCheck({ EvidenceChecker }: Core): Check {
  const [checker, verify] = [new EvidenceChecker(), platformVerifier()];
  let last = Promise.resolve(true);
  return (batch) => (last = last.then(nextTask).then(async () => checker.finish(await verify(checker.begin(batch)))));
}
