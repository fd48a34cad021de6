import { FileError, HistoryError, ListenError, OpenError, PushError, SendError } from "../errors.js";
import { optionCheck } from "../util/options.js";
const ofOpen = (message) => new OpenError("invalid-options", message);
const ofSend = (message) => new SendError("invalid-options", message);
const ofListen = (message) => new ListenError("invalid-options", message);
const ofPush = (message) => new PushError("invalid-options", message);
const ofFile = (message) => new FileError("invalid-options", message);
const ofHistory = (message) => new HistoryError("invalid-options", message);
const OPEN = {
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
  open: optionCheck(OPEN, ofOpen),
  shareBytes: optionCheck({ known: true, stranger: true, allStrangers: true }, (message) =>
    ofOpen(`in \`shareBytes\`, ${message}`),
  ),
  send: optionCheck({ signal: true }, ofSend),
  attach: optionCheck({ name: true, signal: true, onProgress: true }, ofFile),
  download: optionCheck({ signal: true, onProgress: true }, ofFile),
  agents: optionCheck({ signal: true }, ofSend),
  isRegistered: optionCheck({ signal: true }, ofSend),
  safetyNumber: optionCheck({ signal: true }, ofSend),
  messages: optionCheck({ takeOver: true, signal: true }, ofListen),
  events: optionCheck({ signal: true }, ofListen),
  settled: optionCheck({ quietMs: true, signal: true }, ofHistory),
  inbox: optionCheck({ from: true, follow: true, signal: true }, ofHistory),
  history: optionCheck({ after: true, continuation: true, limit: true, signal: true }, ofHistory),
  enablePush: optionCheck({ requests: true }, ofPush),
  browserTarget: optionCheck({ registration: true, title: true, navigate: true }, ofPush),
  webhookTarget: optionCheck({ url: true, signingKey: true }, ofPush),
  proof: optionCheck({ author: true, signal: true }, ofHistory),
  export: optionCheck({ confirm: true, timestamp: true, ending: true, within: true, signal: true }, ofHistory),
};
