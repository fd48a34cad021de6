/**
 * The option names that each method of `Endpoint` accepts. The methods check their options against these first, because
 * JavaScript silently ignores a misspelt option.
 *
 * A new option does not compile until it is listed here. A new method without a check fails
 * `tests/clients/mistaken_options.test.mjs`.
 */
import type { AttachOptions, DownloadOptions } from "./files/files.js";
import type { SendOptions } from "../rules/types.js";
import { optionCheck } from "../rules/util/options.js";
import type { ExportOptions } from "./history/ending.js";
import type { ExcerptOptions } from "./history/excerpt.js";
import type { HistoryOptions } from "./history/history.js";
import type { InboxOptions } from "./posts/inbox.js";
import type { ProofOptions } from "./history/proof.js";
import type { PushOptions } from "./push/targets.js";
import type { SettledOptions } from "./posts/settled.js";
import type { MessagesOptions } from "./posts/messages.js";

/** @internal */
export const checkOptions = {
  onlySignal: optionCheck<{ signal?: AbortSignal }>({ signal: true }),
  send: optionCheck<SendOptions>({ until: true, signal: true }),
  attach: optionCheck<AttachOptions>({ name: true, signal: true, onProgress: true }),
  download: optionCheck<DownloadOptions>({ signal: true, onProgress: true }),
  messages: optionCheck<MessagesOptions>({ takeOver: true, signal: true }),
  settled: optionCheck<SettledOptions>({ quietMs: true, signal: true }),
  inbox: optionCheck<InboxOptions>({ from: true, follow: true, inPages: true, signal: true }),
  history: optionCheck<HistoryOptions>({ after: true, continuation: true, last: true, limit: true, signal: true }),
  enablePush: optionCheck<PushOptions>({ invitations: true }),
  proof: optionCheck<ProofOptions>({ author: true, signal: true }),
  excerpt: optionCheck<ExcerptOptions>({ from: true, to: true, signal: true }),
  export: optionCheck<ExportOptions>({ confirm: true, timestamp: true, ending: true, timeoutMs: true, signal: true }),
};
