/** The page that checks an exported history or a receipt. It takes a file, its attached files and a key, and shows the report. Start at `check`. */
import { checkFile, isReceipt, type ReceiptReport } from "@conclave/approvals/verify";
import { type Report, ConclaveError } from "@conclave/client/verify";
import { byId } from "../shared/dom.js";
import { SAMPLES, verifierModule } from "./embedded.js";
import { postsView } from "./posts.js";
import { quotationsView } from "./receipt.js";
import { detailsView, findingsView, limitsView, verdictView } from "./views.js";

const picker = byId("file") as HTMLInputElement;
const attachedPicker = byId("attached-files") as HTMLInputElement;
const keyField = byId("key") as HTMLInputElement;
const progress = byId("progress") as HTMLProgressElement;

let sample: File | undefined;
/** What the visible report was made from. `matched` are those of `attached` that a message names. */
let shown: { file: File; key: string; attached: readonly File[]; matched: readonly File[] } | undefined;
let running: AbortController | undefined;

/** Stops the running check and hides the last report, which must never be taken for that of the next file. */
function reset(): void {
  running?.abort();
  byId("report").hidden = byId("working").hidden = true;
  byId("error").textContent = byId("key-error").textContent = "";
}

async function check(file: File, key = "", attached: readonly File[] = []): Promise<void> {
  reset();
  const { signal } = (running = new AbortController());
  keyField.value = key;
  progress.removeAttribute("value");
  byId("working").hidden = false;
  try {
    if (!isSecureContext) throw new Error("open this page over HTTPS, or save it and open the saved copy");
    const onProgress = ({ bytes }: { bytes: number }): void => void (progress.value = bytes / file.size);
    const report = await checkFile(file, {
      key: key || undefined,
      files: attached,
      wasm: await verifierModule(),
      signal,
      onProgress,
    });
    signal.throwIfAborted();
    reset();
    const matched = attached.filter((_, index) => report.files.some(({ supplied }) => supplied === index));
    shown = { file, key, attached, matched };
    show(file, report);
  } catch (error) {
    if (signal.aborted) return;
    reset();
    if (error instanceof ConclaveError && error.code === "invalid-options") refuseKey();
    else showError(error);
  }
}

function show(file: File, report: Report | ReceiptReport): void {
  const { needsKey } = report;
  const verdict = verdictView(file, report);
  byId("outcome").replaceChildren(verdict, ...("quotations" in report ? quotationsView(report) : postsView(report)));
  byId("contents").replaceChildren(...findingsView(report), ...limitsView(report), detailsView(file, report));
  // A form is in the way once it has done its job.
  const isCompared = report.findings.some(({ topic, support }) => topic === "server" && support === "full");
  byId("compare").hidden = isCompared || (report.verdict === "failed" && !needsKey && keyField.value === "");
  byId("compare-title").textContent = needsKey ? "Enter the server's key" : "Compare the server's fingerprint";
  byId("key-label").textContent = needsKey
    ? 'Paste the whole key. It starts with {"crv":'
    : "Ask the server's operator, or a user who did not send you the file. A user finds it under “For your records”, after checking a file of their own.";
  byId("attached").hidden = report.verdict !== "wrong-file" && report.files.length === 0;
  byId("sample-key").hidden = file !== sample;
  byId("sample-fingerprint").textContent = report.fingerprint ?? "";
  byId("report").hidden = false;
  document.body.classList.add("checked");
  verdict.focus({ preventScroll: true });
  verdict.scrollIntoView();
}

function refuseKey(): void {
  byId("report").hidden = false;
  byId("key-error").textContent =
    "That is not a fingerprint or a key. A fingerprint has eight groups of four characters: 0 to 9 and A to F.";
  keyField.focus();
}

function showError(error: unknown): void {
  byId("error").textContent = `The file was not checked: ${error instanceof Error ? error.message : String(error)}`;
}

/** Returns the conversations and receipts among the files. An app may give a receipt any name, so its first line decides. */
async function evidenceIn(files: readonly File[]): Promise<File[]> {
  const isEvidence = (file: File) => file.name.toLowerCase().endsWith(".jsonl") || isReceipt(file).catch(console.warn);
  const found = await Promise.all(files.map(isEvidence));
  return files.filter((_, index) => found[index]);
}

/** Checks a conversation or a receipt, with any files that came with it. */
async function takeFiles(files: readonly File[]): Promise<void> {
  if (files.length === 0) return;
  const [file, another] = files.length > 1 ? await evidenceIn(files) : files;
  if (file === undefined || another !== undefined) {
    reset();
    showError(
      "choose one receipt, or one conversation whose name ends in .jsonl, and any files that are attached to it.",
    );
  } else
    await check(
      file,
      "",
      files.filter((other) => other !== file),
    );
}

/** Adds files to the visible report. Earlier ones that matched nothing are dropped, so that a mistake can be corrected. */
function takeAttached(files: readonly File[]): void {
  if (shown !== undefined && files.length > 0) void check(shown.file, shown.key, [...shown.matched, ...files]);
}

async function takeDropped(files: readonly File[]): Promise<void> {
  const asksForFiles = !byId("report").hidden && !byId("attached").hidden;
  await (asksForFiles && (await evidenceIn(files)).length === 0 ? takeAttached : takeFiles)(files);
}

for (const [button, input, take] of [
  ["choose", picker, takeFiles],
  ["choose-attached", attachedPicker, takeAttached],
] as const) {
  byId(button).addEventListener("click", () => input.click());
  input.addEventListener("change", () => {
    void take(Array.from(input.files ?? []));
    // Otherwise choosing the same file again is no change.
    input.value = "";
  });
}
for (const type of ["dragover", "dragleave", "drop"] as const) {
  document.addEventListener(type, (event) => {
    if (!event.dataTransfer?.types.includes("Files")) return;
    event.preventDefault();
    document.body.classList.toggle("dragging", type === "dragover");
    if (type === "drop") void takeDropped(Array.from(event.dataTransfer.files));
  });
}
for (const [name, make] of Object.entries(SAMPLES)) {
  const checkSample = (file: File): Promise<void> => check((sample = file));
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
  if (shown !== undefined) void check(shown.file, keyField.value.trim(), shown.attached);
});
byId("use-sample-key").addEventListener("click", () => {
  if (sample !== undefined) void check(sample, byId("sample-fingerprint").textContent ?? "");
});
byId("start").removeAttribute("disabled");
document.body.classList.toggle("saved", location.protocol === "file:");

// Another page of this origin can hand a file over. A link never supplies a key, because a forger could write the link.
if (location.hash.startsWith("#blob:")) {
  fetch(location.hash.slice(1))
    .then(async (response) => check(new File([await response.blob()], "from another tab")))
    // Expected: a blob URL ends with the page that made it.
    .catch(() => showError("the page that exported it is closed. Choose the file instead."));
}
