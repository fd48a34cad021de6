/**
 * The option names that each method of `Endpoint` accepts. The methods check their options against these first, because
 * JavaScript silently ignores a misspelt option.
 *
 * A new option does not compile until it is listed here. A new method without a check fails
 * `tests/clients/mistaken_options.test.mjs`.
 */
import type { AttachOptions, DownloadOptions } from "./files/files.js";
import type { SendOptions } from "../rules/types.js";
import { createOptionCheck } from "../rules/util/options.js";
import type { ExportOptions } from "./history/export_conversation.js";
import type { ExcerptOptions } from "./history/excerpt.js";
import type { HistoryOptions } from "../store/history.js";
import type { InboxOptions } from "./posts/inbox.js";
import type { ProofOptions } from "./history/proof.js";
import type { PushOptions } from "./push/targets.js";
import type { SettledOptions } from "./posts/wait_until_idle.js";
import type { MessagesOptions } from "./posts/delivery_iterator.js";

/** @internal */
export const checkOptions = {
  onlySignal: createOptionCheck<{ signal?: AbortSignal }>({ signal: true }),
  send: createOptionCheck<SendOptions>({ until: true, signal: true }),
  attach: createOptionCheck<AttachOptions>({ name: true, signal: true, onProgress: true }),
  download: createOptionCheck<DownloadOptions>({ signal: true, onProgress: true }),
  messages: createOptionCheck<MessagesOptions>({ takeOver: true, signal: true }),
  settled: createOptionCheck<SettledOptions>({ quietMs: true, signal: true }),
  inbox: createOptionCheck<InboxOptions>({ from: true, follow: true, inPages: true, signal: true }),
  history: createOptionCheck<HistoryOptions>({
    after: true,
    continuation: true,
    last: true,
    limit: true,
    signal: true,
  }),
  enablePush: createOptionCheck<PushOptions>({ invitations: true }),
  proof: createOptionCheck<ProofOptions>({ author: true, signal: true }),
  excerpt: createOptionCheck<ExcerptOptions>({ from: true, to: true, signal: true }),
  export: createOptionCheck<ExportOptions>({
    confirm: true,
    timestamp: true,
    ending: true,
    timeoutMs: true,
    signal: true,
  }),
};
