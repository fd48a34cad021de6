/**
 * The page that checks an exported history. It takes a file, its attached files, a key and perhaps a second export.
 * Start at `check`.
 */
import { checkExport, ConclaveError, type Report } from "@conclave/client/verify";
import { byId } from "../shared/dom.js";
import { compare, isDisputed } from "./comparison.js";
import { SAMPLES, verifierModule } from "./embedded.js";
import { renderPictures } from "./pictures.js";
import { postsView } from "./posts.js";
import { type CheckedExport, comparedPostsView, comparisonView, type TwoExports } from "./two_files.js";
import { detailsView, findingsView, isServerChecked, limitsView, summaryView, verdictView } from "./views.js";

const picker = byId("file") as HTMLInputElement;
const attachedPicker = byId("attached-files") as HTMLInputElement;
const otherPicker = byId("other-file") as HTMLInputElement;
const keyField = byId("key") as HTMLInputElement;
const progress = byId("progress") as HTMLProgressElement;

/** What a report is made from. */
interface Inputs {
  readonly file: File;
  /** A second export, to compare with `file`. */
  readonly other?: File | undefined;
  readonly key?: string;
  readonly attached?: readonly File[];
}

let sample: File | undefined;
/** The inputs of the visible report. `matched` are those of `attached` that a message names. */
let shown: (Inputs & { readonly matched: readonly File[] }) | undefined;
let running: AbortController | undefined;

/** Stops the running check and hides the last report, which must never be taken for that of the next file. */
function reset(): void {
  running?.abort();
  byId("report").hidden = byId("working").hidden = true;
  byId("error").textContent = byId("key-error").textContent = "";
}

async function check(inputs: Inputs): Promise<void> {
  const { file, other, key = "", attached = [] } = inputs;
  reset();
  const { signal } = (running = new AbortController());
  keyField.value = key;
  progress.removeAttribute("value");
  byId("working").hidden = false;
  try {
    if (!isSecureContext) throw new Error("open this page over HTTPS, or save it and open the saved copy");
    const wasm = await verifierModule();
    const totalBytes = file.size + (other?.size ?? 0);
    const checkOne = async (one: File, bytesBefore: number): Promise<CheckedExport> => {
      const onProgress = ({ bytes }: { bytes: number }): void => {
        progress.value = (bytesBefore + bytes) / totalBytes;
      };
      const report = await checkExport(one, { key: key || undefined, files: attached, wasm, signal, onProgress });
      return { file: one, report, pictures: await renderPictures(report, attached, signal) };
    };
    const first = await checkOne(file, 0);
    const second = other && (await checkOne(other, file.size));
    signal.throwIfAborted();
    reset();
    const { files } = second ? showComparison([first, second]) : showSingleReport(first);
    shown = { ...inputs, matched: attached.filter((_, index) => files.some(({ supplied }) => supplied === index)) };
  } catch (error) {
    if (signal.aborted) return;
    reset();
    if (error instanceof ConclaveError && error.code === "invalid-options") rejectKey();
    else showError(error);
  }
}

/** Returns the report. */
function showSingleReport({ file, report, pictures }: CheckedExport): Report {
  const posts = postsView(report, pictures);
  show(file, report, [verdictView(file, report), ...posts, ...summaryView(report)], findingsView(report));
  return report;
}

/** Returns the report that is shown below the comparison. */
function showComparison(both: TwoExports): Report {
  const comparison = compare(both[0].report, both[1].report);
  const { file, report } = both[comparison.main];
  const verdict = isDisputed(comparison) ? [] : [verdictView(file, report)];
  const posts = comparedPostsView(both, comparison);
  const summary = summaryView(isDisputed(comparison) ? undefined : report, comparison.notes);
  const findings = isDisputed(comparison) ? [] : findingsView(report);
  show(file, report, [comparisonView(both, comparison), ...verdict, ...posts, ...summary], findings);
  return report;
}

/** The first element of `outcome` gets the focus. */
function show(
  file: File,
  report: Report,
  outcome: readonly [HTMLElement, ...HTMLElement[]],
  findings: readonly HTMLElement[],
): void {
  const { needsKey } = report;
  const [verdict] = outcome;
  byId("outcome").replaceChildren(...outcome);
  byId("contents").replaceChildren(...findings, ...limitsView(report), detailsView(file, report));
  // A form is in the way once it has done its job.
  byId("compare").hidden =
    isServerChecked(report) || (report.verdict === "failed" && !needsKey && keyField.value === "");
  byId("compare-title").textContent = needsKey ? "Enter the server's key" : "Compare the server's fingerprint";
  byId("key-label").textContent = needsKey
    ? 'Paste the full key. It starts with {"crv":'
    : "Ask the server's operator, or a user other than the one who sent you the file. Users see the fingerprint when they export a conversation of their own.";
  byId("attached").hidden = report.verdict !== "wrong-file" && report.files.length === 0;
  byId("other").hidden = report.result?.signaturesValid !== true;
  byId("sample-key").hidden = file !== sample;
  byId("sample-fingerprint").textContent = report.fingerprint ?? "";
  byId("report").hidden = false;
  document.body.classList.add("checked");
  verdict.focus({ preventScroll: true });
  verdict.scrollIntoView();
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

const isExport = ({ name }: File): boolean => name.toLowerCase().endsWith(".jsonl");

/** Checks one or two exports, with any files that came with them. A single file may have any name. */
function onFilesChosen(files: readonly File[]): void {
  if (files.length === 0) return;
  const exports = files.length > 1 ? files.filter(isExport) : files;
  const [file, other] = exports;
  if (file === undefined || exports.length > 2) {
    reset();
    showError("choose one or two conversation files (ending in .jsonl), plus any attached files.");
  } else void check({ file, other, attached: files.filter((one) => !exports.includes(one)) });
}

function onOtherFileChosen([other]: readonly File[]): void {
  if (shown !== undefined && other !== undefined) void check({ ...shown, other });
}

/**
 * Adds files to the visible report. Earlier ones that matched nothing are dropped, so that a mistake can be corrected.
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
    // Otherwise choosing the same file again is no change.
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
window.addEventListener("beforeprint", () => {
  for (const section of byId("contents").querySelectorAll("details")) section.open = true;
});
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

// Another page of this origin can hand a file over. A link never supplies a key, because a forger could write the link.
if (location.hash.startsWith("#blob:")) {
  fetch(location.hash.slice(1))
    .then(async (response) => check({ file: new File([await response.blob()], "from another tab") }))
    // Expected: a blob URL ends with the page that made it.
    .catch(() => showError("the page that exported it has been closed. Choose the file instead."));
}
