/**
 * The page that verifies an exported history. Its inputs are the export, any attachments, the server's key and
 * optionally a second export to compare. The entry point is `check`.
 */
import {
  checkExport,
  ConclaveError,
  renderComparison,
  renderReport,
  type Report,
  unpackArchive,
} from "@conclave/client/verify";
import { whenSignedOut } from "../../web-client/ts/endpoint/login/next_sign_out.js";
import { byId } from "../shared/dom.js";
import { SAMPLES, verifierModule } from "./embedded.js";

const picker = byId("file") as HTMLInputElement;
const attachedPicker = byId("attached-files") as HTMLInputElement;
const otherPicker = byId("other-file") as HTMLInputElement;
const keyField = byId("key") as HTMLInputElement;
const progress = byId("progress") as HTMLProgressElement;

interface Inputs {
  readonly file: File;
  /** A second export, to compare with `file`. */
  readonly other?: File | undefined;
  readonly key?: string;
  readonly attached?: readonly File[];
}

let sample: File | undefined;
/** The inputs of the report on screen. `matched` is the subset of `attached` that some message refers to. */
let shown: (Inputs & { readonly matched: readonly File[] }) | undefined;
let running: AbortController | undefined;

/** Aborts the running check and hides the previous report, so that it cannot be mistaken for the next file's. */
function reset(): void {
  running?.abort();
  byId("report").hidden = byId("working").hidden = true;
  byId("error").textContent = byId("key-error").textContent = "";
}

async function check(inputs: Inputs): Promise<void> {
  const { file, other, key = "", attached: chosen = [] } = inputs;
  reset();
  const { signal } = (running = new AbortController());
  keyField.value = key;
  progress.removeAttribute("value");
  byId("working").hidden = false;
  try {
    if (!isSecureContext) throw new Error("open this page over HTTPS, or save it and open the saved copy");
    const wasm = await verifierModule();
    const unpacked = await unpackArchive(file);
    const otherUnpacked = other && (await unpackArchive(other));
    // The first archive's attachments are not compared with the second export, which may not have their posts.
    const attached = [...chosen, ...unpacked.files];
    const totalBytes = unpacked.file.size + (otherUnpacked?.file.size ?? 0);
    const checkOne = async (one: Blob, fileName: string, files: readonly File[], bytesBefore: number) => {
      const onProgress = ({ bytes }: { bytes: number }): void => {
        progress.value = (bytesBefore + bytes) / totalBytes;
      };
      const report = await checkExport(one, { key: key || undefined, files, wasm, signal, onProgress });
      return { report, fileName };
    };
    const first = await checkOne(unpacked.file, file.name, attached, 0);
    const second = otherUnpacked && (await checkOne(otherUnpacked.file, other.name, chosen, unpacked.file.size));
    const options = { files: attached, signal, onCompareFingerprint: focusKeyField };
    let { report } = first;
    if (second) report = await renderComparison(byId("outcome"), [first, second], options);
    else await renderReport(byId("outcome"), report, { ...options, fileName: file.name });
    signal.throwIfAborted();
    reset();
    show(report, first.report, file === sample);
    const { files } = report;
    shown = { ...inputs, matched: chosen.filter((_, index) => files.some(({ supplied }) => supplied === index)) };
  } catch (error) {
    if (signal.aborted) return;
    reset();
    if (error instanceof ConclaveError && error.code === "invalid-options") rejectKey();
    else showError(error);
  }
}

function focusKeyField(): void {
  keyField.focus({ preventScroll: true });
  keyField.scrollIntoView({ block: "center" });
}

/**
 * Reveals the rendered `report` with the forms that apply to it, and focuses its verdict. `first` is the report on the
 * first file, which can be another one in a comparison.
 */
function show(report: Report, first: Report, isSample: boolean): void {
  const { needsKey, findings } = report;
  const isServerChecked = findings.some(({ topic, support }) => topic === "server" && support === "full");
  // Hide the fingerprint form once it is no longer needed.
  byId("compare").hidden = isServerChecked || (report.verdict === "failed" && !needsKey && keyField.value === "");
  byId("compare-title").textContent = needsKey ? "Enter the server's key" : "Compare the server's fingerprint";
  byId("key-label").textContent = needsKey
    ? 'Paste the full key. It starts with {"crv":'
    : "Ask the server's operator, or a user other than the one who sent you the file. Users see the fingerprint when they export a conversation of their own.";
  byId("attached").hidden = report.verdict !== "wrong-file" && report.files.length === 0;
  byId("other").hidden = first.verdict === "failed";
  byId("sample-key").hidden = !isSample;
  byId("sample-fingerprint").textContent = first.fingerprint ?? "";
  byId("report").hidden = false;
  document.body.classList.add("checked");
  const verdict = byId("outcome").querySelector("section");
  verdict?.focus({ preventScroll: true });
  verdict?.scrollIntoView();
}

function rejectKey(): void {
  byId("report").hidden = false;
  byId("key-error").textContent =
    "That is not a fingerprint or a key. A fingerprint has eight groups of four characters, using only 0 to 9 and A to F.";
  keyField.focus();
}

function showError(error: unknown): void {
  byId("error").textContent = `The file was not checked: ${error instanceof Error ? error.message : String(error)}`;
}

/** Also matches an archive, whose name a browser may have changed to `Ann.jsonl (1).zip`. */
const isExport = ({ name }: File): boolean => /\.jsonl(?:.*\.zip)?$/i.test(name);

/**
 * Checks one or two exports, treating the other chosen files as attachments. A lone file is treated as an export
 * regardless of its extension.
 */
function onFilesChosen(files: readonly File[]): void {
  if (files.length === 0) return;
  const exports = files.length > 1 ? files.filter(isExport) : files;
  const [file, other] = exports;
  if (file === undefined || exports.length > 2) {
    reset();
    showError("choose one or two conversation files (ending in .jsonl or .jsonl.zip), plus any attached files.");
  } else void check({ file, other, attached: files.filter((one) => !exports.includes(one)) });
}

function onOtherFileChosen([other]: readonly File[]): void {
  if (shown !== undefined && other !== undefined) void check({ ...shown, other });
}

/**
 * Checks the current export again with additional attachments. Earlier attachments that matched no message are dropped,
 * so that the user can correct a mistake.
 */
function onAttachmentsChosen(files: readonly File[]): void {
  if (shown !== undefined && files.length > 0) void check({ ...shown, attached: [...shown.matched, ...files] });
}

function onFilesDropped(files: readonly File[]): void {
  const asksForFiles = !byId("report").hidden && !byId("attached").hidden;
  if (asksForFiles && !files.some(isExport)) onAttachmentsChosen(files);
  else onFilesChosen(files);
}

for (const [button, input, take] of [
  ["choose", picker, onFilesChosen],
  ["choose-attached", attachedPicker, onAttachmentsChosen],
  ["choose-other", otherPicker, onOtherFileChosen],
] as const) {
  byId(button).addEventListener("click", () => input.click());
  input.addEventListener("change", () => {
    take(Array.from(input.files ?? []));
    // Clear the input, or choosing the same file again would not fire a `change` event.
    input.value = "";
  });
}
for (const type of ["dragover", "dragleave", "drop"] as const) {
  document.addEventListener(type, (event) => {
    if (!event.dataTransfer?.types.includes("Files")) return;
    event.preventDefault();
    document.body.classList.toggle("dragging", type === "dragover");
    if (type === "drop") onFilesDropped(Array.from(event.dataTransfer.files));
  });
}
for (const [name, make] of Object.entries(SAMPLES)) {
  const checkSample = (file: File): Promise<void> => check({ file: (sample = file) });
  byId(`sample-${name}`).addEventListener("click", () => void make().then(checkSample, showError));
}
byId("print").addEventListener("click", () => window.print());
byId("cancel").addEventListener("click", () => {
  reset();
  byId("choose").focus();
});
byId("compare").addEventListener("submit", (event) => {
  event.preventDefault();
  if (shown !== undefined) void check({ ...shown, key: keyField.value.trim() });
});
byId("use-sample-key").addEventListener("click", () => {
  if (shown !== undefined) void check({ ...shown, key: byId("sample-fingerprint").textContent ?? "" });
});
byId("start").removeAttribute("disabled");
document.body.classList.toggle("saved", location.protocol === "file:");

/** Shows a file that another tab has exported, until that tab's user signs out. */
function checkFromOtherTab(url: string): void {
  const signedOut = new AbortController();
  void whenSignedOut().then(() => {
    signedOut.abort();
    reset();
    shown = undefined;
    byId("outcome").replaceChildren();
    document.body.classList.remove("checked");
    history.replaceState(null, "", location.pathname);
    byId("error").textContent = "The report was removed from this page, because its user has signed out.";
  });
  fetch(url, { signal: signedOut.signal })
    .then(async (response) => check({ file: new File([await response.blob()], "from another tab") }))
    // Expected: the blob URL expired when the page that created it was closed, or the user has signed out.
    .catch(() => {
      if (!signedOut.signal.aborted) showError("the page that exported it has been closed. Choose the file instead.");
    });
}

// Another page on this origin can pass in a file as a blob URL. The server's key is never taken from the URL, because a
// forger could have written the link.
if (location.hash.startsWith("#blob:")) checkFromOtherTab(location.hash.slice(1));
