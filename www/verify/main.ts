/** The page that checks an exported history. It takes a file, its attached files and a key, and shows the report. Start at `check`. */
import { checkExport, type Report, VerifyError } from "@conclave/client/report";
import { byId } from "../shared/dom.js";
import { SAMPLES, sampleText, verifierModule } from "./embedded.js";
import { postsView } from "./posts.js";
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
    const report = await checkExport(file, {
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
    if (error instanceof VerifyError) refuseKey();
    else showError(error);
  }
}

function show(file: File, report: Report): void {
  const { needsKey } = report;
  const verdict = verdictView(file, report);
  byId("outcome").replaceChildren(verdict, ...postsView(report), ...findingsView(report));
  byId("contents").replaceChildren(...limitsView(report), detailsView(file, report));
  byId("compare").hidden = report.verdict === "failed" && !needsKey && keyField.value === "";
  byId("compare-title").textContent = needsKey ? "Enter the server's key" : "Compare the server's fingerprint";
  byId("key-label").textContent = needsKey
    ? 'Paste the whole key. It starts with {"crv":'
    : "Ask the server's operator, or a member who did not send you the file. A member finds it on this page, under “For your records”, after checking their own export.";
  byId("attached").hidden = report.files.length === 0;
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

const isExport = ({ name }: File): boolean => name.toLowerCase().endsWith(".jsonl");

/** Checks a conversation, with any files that came with it. */
function takeFiles(files: readonly File[]): void {
  const [file, another] = files.length > 1 ? files.filter(isExport) : files;
  if (files.length === 0) return;
  if (file === undefined || another !== undefined) {
    reset();
    showError("choose one conversation, whose name ends in .jsonl, and any files that are attached to it.");
  } else
    void check(
      file,
      "",
      files.filter((other) => other !== file),
    );
}

/** Adds files to the visible report. Earlier ones that matched nothing are dropped, so that a mistake can be corrected. */
function takeAttached(files: readonly File[]): void {
  if (shown !== undefined && files.length > 0) void check(shown.file, shown.key, [...shown.matched, ...files]);
}

function takeDropped(files: readonly File[]): void {
  const asksForFiles = !byId("report").hidden && !byId("attached").hidden;
  (asksForFiles && !files.some(isExport) ? takeAttached : takeFiles)(files);
}

for (const [button, input, take] of [
  ["choose", picker, takeFiles],
  ["choose-attached", attachedPicker, takeAttached],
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
    if (type === "drop") takeDropped(Array.from(event.dataTransfer.files));
  });
}
for (const [name, change] of Object.entries(SAMPLES)) {
  const checkSample = (text: string): Promise<void> =>
    check((sample = new File([change(text)], `sample-${name}.jsonl`)));
  byId(`sample-${name}`).addEventListener("click", () => void sampleText().then(checkSample, showError));
}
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
    .then(async (response) => check(new File([await response.blob()], "conversation.jsonl")))
    .catch(() => showError("the page that exported it is closed. Choose the file instead."));
}
