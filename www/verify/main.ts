/** The page that checks an exported history. It takes a file and a key, and shows the report. Start at `check`. */
import { checkExport, type Report, VerifyError } from "@conclave/client/report";
import { byId } from "../shared/dom.js";
import { SAMPLES, sampleText, verifierModule } from "./embedded.js";
import { postsView } from "./posts.js";
import { detailsView, findingsView, limitsView, verdictView } from "./views.js";

const picker = byId("file") as HTMLInputElement;
const keyField = byId("key") as HTMLInputElement;
const progress = byId("progress") as HTMLProgressElement;

let sample: File | undefined;
let shown: File | undefined;
let running: AbortController | undefined;

/** Stops the running check and hides the last report, which must never be taken for that of the next file. */
function reset(): void {
  running?.abort();
  byId("report").hidden = byId("working").hidden = true;
  byId("error").textContent = byId("key-error").textContent = "";
}

async function check(file: File, key = ""): Promise<void> {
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
      wasm: await verifierModule(),
      signal,
      onProgress,
    });
    signal.throwIfAborted();
    reset();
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
  shown = file;
  const verdict = verdictView(file, report);
  byId("outcome").replaceChildren(verdict, ...postsView(report), ...findingsView(report));
  byId("contents").replaceChildren(...limitsView(report), detailsView(file, report));
  byId("compare").hidden = report.verdict === "failed" && !needsKey && keyField.value === "";
  byId("compare-title").textContent = needsKey ? "Enter the server's key" : "Compare the server's fingerprint";
  byId("key-label").textContent = needsKey
    ? 'Paste the whole key. It starts with {"crv":'
    : "Ask the server's operator, or a member who did not send you the file. A member finds it on this page, under “For your records”, after checking their own export.";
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

function takeFiles(files: FileList | null | undefined): void {
  const [file, another] = files ?? [];
  if (another !== undefined) {
    reset();
    showError("drop one file at a time.");
  } else if (file !== undefined) void check(file);
}

byId("choose").addEventListener("click", () => picker.click());
picker.addEventListener("change", () => {
  takeFiles(picker.files);
  // Otherwise choosing the same file again is no change.
  picker.value = "";
});
for (const type of ["dragover", "dragleave", "drop"] as const) {
  document.addEventListener(type, (event) => {
    if (!event.dataTransfer?.types.includes("Files")) return;
    event.preventDefault();
    document.body.classList.toggle("dragging", type === "dragover");
    if (type === "drop") takeFiles(event.dataTransfer.files);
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
  if (shown !== undefined) void check(shown, keyField.value.trim());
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
