/**
 * The option names of `Endpoint`'s functions. Each function runs its check before anything else.
 *
 * A new option does not compile until it is listed here. A new function without a check fails `tests/clients/mistaken_options.test.mjs`.
 */
import type { Endpoint } from "../endpoint.js";
import { FileError, HistoryError, ListenError, OpenError, PushError, SendError } from "../errors.js";
import type { AttachOptions, DownloadOptions } from "../files/files.js";
import type { OpenOptions, SendOptions } from "../types.js";
import { type Names, optionCheck } from "../util/options.js";
import type { ExportOptions } from "./ending.js";
import type { HistoryOptions } from "./history.js";
import type { InboxOptions } from "./inbox.js";
import type { ProofOptions } from "./proof.js";
import type { BrowserTarget, PushOptions, WebhookTarget } from "./push.js";
import type { SettledOptions } from "./settled.js";

/** The options of a method that declares them in its signature, as its parameter number `Index`. */
type OptionsOf<Method extends (...args: never[]) => unknown, Index extends number> = NonNullable<
  Parameters<Method>[Index]
>;

const ofOpen = (message: string) => new OpenError("invalid-options", message);
const ofSend = (message: string) => new SendError("invalid-options", message);
const ofListen = (message: string) => new ListenError("invalid-options", message);
const ofPush = (message: string) => new PushError("invalid-options", message);
const ofFile = (message: string) => new FileError("invalid-options", message);
const ofHistory = (message: string) => new HistoryError("invalid-options", message);

const OPEN: Names<OpenOptions> = {
  name: true,
  user: true,
  newDevices: true,
  url: true,
  backend: true,
  credential: true,
  credentials: true,
  headers: true,
  fetch: true,
  registryKey: true,
  confirmAddress: true,
  admissionToken: true,
  store: true,
  storageName: true,
  share: true,
  worker: true,
  signal: true,
  onOpening: true,
  wasm: true,
  accept: true,
  known: true,
  shareBytes: true,
  sleeps: true,
};

/** @internal */
export const checkOptions = {
  /** Also for `arrive` and the functions that select a store, so that they can be given the options of `open`. */
  open: optionCheck<OpenOptions>(OPEN, ofOpen),
  shareBytes: optionCheck<NonNullable<OpenOptions["shareBytes"]>>(
    { known: true, stranger: true, allStrangers: true },
    (message) => ofOpen(`in \`shareBytes\`, ${message}`),
  ),
  send: optionCheck<SendOptions>({ signal: true }, ofSend),
  attach: optionCheck<AttachOptions>({ name: true, signal: true, onProgress: true }, ofFile),
  download: optionCheck<DownloadOptions>({ signal: true, onProgress: true }, ofFile),
  agents: optionCheck<OptionsOf<Endpoint["agents"], 0>>({ signal: true }, ofSend),
  isRegistered: optionCheck<OptionsOf<Endpoint["isRegistered"], 1>>({ signal: true }, ofSend),
  safetyNumber: optionCheck<OptionsOf<Endpoint["safetyNumber"], 1>>({ signal: true }, ofSend),
  messages: optionCheck<OptionsOf<Endpoint["messages"], 0>>({ takeOver: true, signal: true }, ofListen),
  events: optionCheck<OptionsOf<Endpoint["events"], 0>>({ signal: true }, ofListen),
  settled: optionCheck<SettledOptions>({ quietMs: true, signal: true }, ofHistory),
  inbox: optionCheck<InboxOptions>({ from: true, follow: true, signal: true }, ofHistory),
  history: optionCheck<HistoryOptions>({ after: true, continuation: true, limit: true, signal: true }, ofHistory),
  enablePush: optionCheck<PushOptions>({ requests: true }, ofPush),
  browserTarget: optionCheck<BrowserTarget>({ registration: true, title: true, navigate: true }, ofPush),
  webhookTarget: optionCheck<WebhookTarget>({ url: true, signingKey: true }, ofPush),
  proof: optionCheck<ProofOptions>({ author: true, signal: true }, ofHistory),
  export: optionCheck<ExportOptions>(
    { confirm: true, timestamp: true, ending: true, within: true, signal: true },
    ofHistory,
  ),
};
