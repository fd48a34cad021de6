/**
 * A report's built-in styles. Every rule is scoped to `.conclave-report`, and every size is relative to the report's
 * font size, which is smaller in print.
 */

/**
 * Each colour is mixed with the text colour, so it is dark on a light page and light on a dark one, as in the chat. An
 * app cannot restyle the verdict's colours with variables, because they carry meaning.
 */
const COLOURS = `
.conclave-report {
  --_background: var(--conclave-background, Canvas);
  --_text: var(--conclave-text, CanvasText);
  --_muted: color-mix(in srgb, var(--_text) 72%, var(--_background));
  --_edge: color-mix(in srgb, var(--_text) 50%, var(--_background));
  --_line: color-mix(in srgb, var(--_text) 18%, var(--_background));
  --_sunken: color-mix(in srgb, var(--_text) 5%, var(--_background));
  --_warning: color-mix(in srgb, #c58400 55%, var(--_text));
}
.conclave-report [data-tone] { --_tone: color-mix(in srgb, var(--_hue) 55%, var(--_text)); --_tint: color-mix(in srgb, var(--_hue) 14%, var(--_background)); }
.conclave-report [data-tone=full] { --_hue: #12a060; }
.conclave-report [data-tone=note] { --_hue: #3380f0; }
.conclave-report [data-tone=caution] { --_hue: #c58400; }
.conclave-report [data-tone=bad] { --_hue: #ff3520; }
.conclave-report [data-tone=open] { --_hue: #78808f; --_tone: var(--_text); }
.conclave-report [data-tone=conditional] { --_tone: var(--_text); --_tint: transparent; }
`;

/** Sets what a browser's defaults, an app's element styles or a CSS reset would otherwise decide. */
const BASE = `
.conclave-report { background: var(--_background); color: var(--_text); font-size: 1rem; line-height: 1.5; text-align: start; overflow-wrap: anywhere; }
.conclave-report :where(*) { box-sizing: border-box; margin: 0; padding: 0; }
.conclave-report :where(h2, h3, h4) { color: inherit; font: inherit; font-weight: 600; letter-spacing: normal; line-height: 1.3; }
.conclave-report :where(h2) { font-size: 1.25em; }
.conclave-report :where(code, pre) { font-family: ui-monospace, Menlo, Consolas, monospace; font-size: 0.9em; }
.conclave-report :where(ul) { padding-left: 1.25em; list-style: disc; }
.conclave-report :where(a) { color: inherit; text-decoration: underline; }
.conclave-report > * + * { margin-top: 1em; }
.conclave-report > section[tabindex] { outline: none; scroll-margin-top: 1em; }
.conclave-report .report-quiet { color: var(--_muted); }
.conclave-report .report-small { color: var(--_muted); font-size: 0.85em; }
.conclave-report .report-button {
  margin-top: 0.75em; padding: 0.5em 1em; border: 1px solid var(--_edge); border-radius: 0.5em;
  background: var(--_background); color: inherit; font: inherit; font-weight: 600; cursor: pointer;
}
`;

const VERDICT = `
.conclave-report .report-file-name { margin-bottom: 0.375em; overflow: hidden; font-size: 0.875em; }
.conclave-report .report-verdict { padding: clamp(0.75em, 3vw, 1.25em); border: 1px solid var(--_tone); border-radius: 0.75em; background: var(--_tint); }
.conclave-report .report-verdict h2 { color: var(--_tone); font-size: clamp(1.0625em, 3.5vw, 1.375em); text-wrap: wrap; }
.conclave-report .report-verdict h2.report-long { font-size: clamp(1em, 3vw, 1.25em); }
.conclave-report .report-verdict h2[data-sign]::before {
  content: attr(data-sign); content: attr(data-sign) / ""; display: inline-block; box-sizing: content-box; width: 1.4em; margin-right: 0.5em;
  border: 2px solid; border-radius: 50%; font-size: 0.7em; font-weight: 700; line-height: 1.4; text-align: center; vertical-align: 0.15em;
}
.conclave-report :is(.report-verdict > p, .report-outcome > .report-quiet) { margin-top: 0.375em; }
`;

/** On a phone, the members follow the messages, so that the first message is visible without scrolling. */
const MEMBERS = `
.conclave-report .report-members dl { display: block; font-size: 0.875em; }
.conclave-report .report-members :is(dt, dd, ul, li) { display: inline; padding: 0; font-weight: 400; }
.conclave-report .report-members dt { margin-right: 0.375em; }
.conclave-report .report-members dd::after { content: ""; display: block; }
.conclave-report .report-members li + li::before { content: " · "; margin-inline: 0.25em; }
@media screen and (max-width: 40rem) {
  .conclave-report { display: flex; flex-direction: column; }
  .conclave-report > :is(.report-members, .report-summary, .report-appendix) { order: 1; }
}
`;

/** A message's frame also clips stacked diacritics, which could otherwise cover the text around it. */
const MESSAGES = `
.conclave-report .report-messages > ol { list-style: none; }
.conclave-report .report-messages > ol > li { margin-top: 1.125em; break-inside: avoid; }
.conclave-report .report-messages > ol > li:first-child { margin-top: 0.375em; }
.conclave-report .report-messages > ol > li > * + * { margin-top: 0.25em; }
.conclave-report .report-byline { display: flex; flex-wrap: wrap; gap: 0.125em 0.75em; align-items: baseline; }
.conclave-report .report-messages > .report-mark { margin-top: 0.75em; }
.conclave-report .report-byline > p { margin-left: auto; }
@media screen and (max-width: 40rem) { .conclave-report .report-byline > p { flex-basis: 100%; } }
.conclave-report blockquote { padding: 0.5em 0.875em; overflow: clip; border: 0; border-left: 3px solid var(--_edge); background: var(--_sunken); white-space: pre-wrap; }
.conclave-report blockquote pre { white-space: inherit; }
.conclave-report .report-warned > blockquote { border-color: var(--_warning); }
.conclave-report .report-reply blockquote { padding-block: 0.125em; background: none; }
.conclave-report .report-block:not(:only-child) { display: block; content-visibility: auto; contain-intrinsic-height: auto 16em; }
.conclave-report .report-attachment { width: fit-content; margin-block: 0.375em; padding: 0.25em 0.625em; overflow: clip; border: 1px solid var(--_edge); border-radius: 0.375em; }
.conclave-report .report-attachment a { margin-left: 0.75em; }
.conclave-report [data-part=file] { font-weight: 600; }
.conclave-report [data-part=data] { margin-block: 0.25em; overflow-x: auto; }
.conclave-report [data-part=data] table { width: auto; margin: 0; font-size: 1em; }
.conclave-report [data-part=data] :is(th, td) { min-width: 4em; padding: 0.0625em 0.5em; overflow: clip; border: 1px solid var(--_edge); }
.conclave-report [data-part=data] th { min-width: 2em; color: var(--_muted); font-weight: 400; }
/* A long value would squeeze the keys to a few letters a line. Deeper keys may shrink, so that the table fits. */
.conclave-report [data-part=data] th:not(td td th) > p { width: max-content; max-width: min(14em, 25vw); }
.conclave-report [data-part=data] td:has(> table) { padding: 0; }
.conclave-report [data-part=data] td > table { width: 100%; border-style: hidden; }
/* A block that is off screen has no width of its own, so its cell would collapse. */
@media screen { .conclave-report :is(th, td) .report-block:not(:only-child) { min-width: 8em; } }
.conclave-report figure { padding: 0.5em 0.875em 0.875em; border: 1px solid var(--_edge); border-left-width: 3px; background: var(--_sunken); break-inside: avoid; }
.conclave-report canvas { display: block; max-width: min(100%, 400px); max-height: 400px; margin-top: 0.375em; outline: 1px solid var(--_edge); }
.conclave-report .report-mark { color: var(--_tone); font-weight: 600; }
/* Almost every excerpt has this note, and the verdict already says that messages are left out. */
.conclave-report .report-mark[data-kind=left-out] { color: var(--_muted); font-size: 0.85em; font-weight: 400; }
`;

/** What the app adds has a dashed frame, and never the type of a signed id or the tint of a verdict. */
const APP_CONTENT = `
.conclave-report .report-app { padding: 0.125em 0.5em; overflow: clip; border: 1px dashed var(--_edge); border-radius: 0.375em; font-size: 0.875em; font-weight: 400; }
.conclave-report :is(span, a).report-app { display: inline-block; max-width: 100%; padding-block: 0; vertical-align: bottom; }
.conclave-report .report-label { color: var(--_muted); font-style: italic; }
.conclave-report .report-urgent { color: var(--_warning); font-weight: 600; }
`;

/** The steps for checking the file are only for the reader of a printout. */
const SUMMARY = `
.conclave-report > :is(.report-summary, .report-appendix) { margin-top: 1.75em; }
.conclave-report :is(.report-summary, .report-appendix) > * + * { margin-top: 0.625em; }
.conclave-report .report-steps { display: none; }
.conclave-report .report-summary strong { color: var(--_tone); }
`;

const APPENDIX = `
.conclave-report table { width: 100%; margin-bottom: 0.375em; border-collapse: collapse; font-size: 0.875em; }
.conclave-report caption { font-weight: 600; text-align: start; }
.conclave-report :is(th, td) { padding: 0.25em 0.75em 0.25em 0; border-bottom: 1px solid var(--_line); font-weight: 400; text-align: start; vertical-align: top; }
.conclave-report thead th { color: var(--_muted); overflow-wrap: normal; }
.conclave-report tbody th { min-width: 9em; font-weight: 600; }
.conclave-report .report-device { display: inline-block; color: var(--_muted); font-weight: 400; }
.conclave-report details { border-top: 1px solid var(--_line); }
.conclave-report .report-appendix > details + details { margin-top: 0; }
.conclave-report details[open] { padding-bottom: 1em; }
.conclave-report summary { padding-block: 0.75em; cursor: pointer; }
.conclave-report summary h3 { display: inline; font-size: 1.0625em; }
.conclave-report .report-file { margin-bottom: 0.5em; overflow: clip; }
.conclave-report .report-finding { display: grid; grid-template-columns: 1.5em 11.5em 1fr; gap: 0.125em 0.875em; padding-block: 0.75em; break-inside: avoid; }
.conclave-report .report-finding h4 { line-height: inherit; }
.conclave-report .report-sign { height: 1.5em; border: 1px solid; border-radius: 50%; background: var(--_tint); color: var(--_tone); font-weight: 700; line-height: 1.4; text-align: center; }
.conclave-report .report-answer { color: var(--_tone); font-weight: 600; }
.conclave-report [data-tone=conditional] .report-answer { font-weight: 400; }
.conclave-report dl { display: grid; grid-template-columns: max-content 1fr; gap: 0 0.875em; margin-bottom: 0.25em; }
.conclave-report dt { font-weight: 600; }
.conclave-report dd { overflow: clip; }
@media screen and (max-width: 40rem) {
  .conclave-report .report-finding { grid-template-columns: 1.5em 1fr; }
  .conclave-report .report-finding > div { grid-column: 2; }
  .conclave-report dl { grid-template-columns: 1fr; }
}
`;

/** Fits a deal of nine short messages on one A4 or Letter page, and starts the appendix on the next. */
const PRINT = `
@media print {
  .conclave-report { --_background: white; --_text: black; font-size: 9pt; line-height: 1.25; }
  .conclave-report.conclave-report :is(.report-screen, .report-button) { display: none; }
  .conclave-report.conclave-report > * + * { margin-top: 0.875em; }
  .conclave-report :is(h2, summary) { break-after: avoid; }
  .conclave-report h2, .conclave-report .report-verdict h2:is(*, .report-long) { font-size: 1.1em; }
  .conclave-report .report-verdict { padding: 0.5em 0.75em; }
  .conclave-report :is(.report-verdict > p, .report-outcome > .report-quiet, .report-mark, .report-summary > :not(h2), .report-steps ol) { font-size: 0.875em; }
  .conclave-report .report-members dl { margin-top: 0.25em; line-height: 1.5; }
  .conclave-report .report-messages > ol > li { margin-top: 0.3em; padding-top: 0.25em; border-top: 1px solid var(--_line); }
  .conclave-report .report-messages > ol > li > * + * { margin-top: 0.125em; }
  .conclave-report .report-messages > ol > li > div:empty { margin: 0; }
  .conclave-report .report-byline h3 { font-size: 0.9em; }
  .conclave-report .report-byline > * ~ * { font-size: 0.8em; }
  /* Keeps a short right-to-left message next to its author. */
  .conclave-report blockquote { width: fit-content; max-width: 100%; padding-block: 0.125em; }
  .conclave-report .report-attachment { margin-block: 0.125em; padding-block: 0; }
  .conclave-report [data-part=data] { overflow: visible; font-size: 0.9em; }
  .conclave-report .report-block:not(:only-child) { content-visibility: visible; }
  .conclave-report div.report-app { width: fit-content; padding-block: 0; }
  .conclave-report .report-app :is(ul, li) { display: inline; padding: 0; }
  .conclave-report :is(.report-summary > * + *, .report-steps ol) { margin-top: 0.25em; }
  /* Each note is already beside its message. */
  .conclave-report .report-summary:not(:has(> p, [data-tone=caution])) { display: none; }
  .conclave-report .report-steps { display: block; break-inside: avoid; }
  .conclave-report .report-steps ol { padding-left: 1.75em; list-style: decimal; }
  .conclave-report .report-messages ~ .report-appendix { break-before: page; }
  .conclave-report .report-appendix > :not(h2) { font-size: 8pt; }
  .conclave-report .report-signers :is(table, .report-small, .report-app) { font-size: 1em; }
  .conclave-report :is(th, td) { padding-block: 0.125em; }
  .conclave-report .report-appendix > details[open] { margin-top: 1em; padding: 0; border: 0; }
  .conclave-report summary { display: block; padding: 0 0 0.125em; }
  .conclave-report .report-finding { display: block; padding: 0.125em 0 0.125em 1.25em; text-indent: -1.25em; }
  .conclave-report .report-finding :is(h4, div, p) { display: inline; font-weight: 400; }
  .conclave-report .report-finding .report-answer { font-weight: 600; }
  .conclave-report .report-sign { display: inline-block; width: 1.25em; height: auto; border: 0; background: none; line-height: 1; text-align: start; text-indent: 0; }
  .conclave-report .report-app li + li::before { content: " • "; }
  .conclave-report :is(.report-limits, .report-identifiers) { break-inside: avoid; }
}
`;

export const REPORT_STYLES = /* @__PURE__ */ [
  COLOURS,
  BASE,
  VERDICT,
  MEMBERS,
  MESSAGES,
  APP_CONTENT,
  SUMMARY,
  APPENDIX,
  PRINT,
].join("");
