/**
 * Renders a report as DOM elements, for the verification page and for apps (decision 0087). The verdict and the
 * findings are worded by `checkExport`. Start at `renderReport`.
 */
import type { Report } from "../report.js";
import { AppContent } from "./app_content.js";
import { attachmentsView, fullAppendixView } from "./appendix.js";
import { membersView } from "./members.js";
import { messagesView } from "./messages.js";
import { mount } from "./mount.js";
import { checkRenderArguments, type Container, type RenderOptions } from "./options.js";
import { Pictures } from "./pictures.js";
import { checkingStepsView, summaryView } from "./summary.js";
import { fileNameView, nextStepButton, verdictView } from "./verdict.js";

/**
 * Shows a report to someone who knows nothing about Conclave, on screen or in print. It requires a browser, but no
 * framework or CSS file, and works under any Content Security Policy.
 *
 * The report replaces the children of `container` at once, and the promise resolves when its pictures are drawn.
 * Messages appear 50 at a time. All of them are printed, followed by an appendix on a new page. The colours follow the
 * page's `color-scheme`, or the CSS variables `--conclave-text` and `--conclave-background`.
 *
 * @example
 * ```js
 * const report = await checkExport(file, { key: fingerprint });
 * await renderReport(document.querySelector("#receipt"), report, {
 *   names: { "user:ann@example.org": "Ann Lee" },
 *   statements: [{ message: 1, text: "Received on 3 May 2027." }],
 * });
 * ```
 *
 * @throws {@link ConclaveError} `invalid-options` for an invalid argument, or the signal's reason.
 */
export async function renderReport(container: Container, report: Report, options: RenderOptions = {}): Promise<void> {
  checkRenderArguments(container, report, options);
  const { fileName, files, onCompareFingerprint, signal } = options;
  signal?.throwIfAborted();
  const source = { report, pictures: new Pictures(report, files), app: new AppContent(report, options) };
  const summary = summaryView(report);
  const nextStep = nextStepButton(report, summary, onCompareFingerprint);
  mount(container, [
    verdictView(report, fileName && fileNameView("File", fileName), nextStep),
    source.app.statementsView(),
    membersView(source),
    messagesView(source),
    summary,
    checkingStepsView(),
    fullAppendixView(source, [attachmentsView(source)]),
  ]);
  await source.pictures.draw(signal);
}
