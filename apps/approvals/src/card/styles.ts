/**
 * The card must be readable in an app that adds no CSS. These are its styles, on top of the client's `VALUE_STYLES` for JSON data. Light
 * and dark follow the page's `color-scheme`.
 */

export const CARD_STYLES = `
.conclave-card {
  --_tint: color-mix(in srgb, currentColor 11%, transparent);
  box-sizing: border-box; min-width: 0; padding: clamp(0.875rem, 3.5vw, 1.5rem);
  border: 1px solid var(--_line); border-radius: calc(1.75 * var(--_radius));
  background: var(--_background); color: var(--_text); font-size: 0.9375rem; line-height: 1.5; overflow-wrap: anywhere;
}
.conclave-card, .conclave-body { display: grid; grid-template-columns: minmax(0, 1fr); gap: 0.875rem; align-content: start; }
.conclave-card + .conclave-card { margin-top: var(--conclave-gap, 1rem); }
.conclave-open { box-shadow: 0 12px 32px -18px #0006; }
.conclave-card :focus-visible, .conclave-card:focus-visible { outline: 2px solid; outline-color: var(--_accent); outline-offset: 2px; }

/* The columns are fixed, so that a new status does not change the card's height. */
.conclave-header { display: grid; grid-template-columns: minmax(0, 1fr) 9.5rem; gap: 0.5rem; align-items: start; }
.conclave-header .conclave-text { font-weight: 600; }
.conclave-title { margin: 0; font-size: 1.3125rem; font-weight: 600; line-height: 1.35; }
.conclave-label { display: block; color: var(--_quiet); font-size: 0.8125rem; font-weight: 400; }
.conclave-status {
  justify-self: end; padding: 0.2rem 0.625rem; border-radius: 1rem;
  background: var(--_tint); color: var(--_quiet); font-size: 0.75rem; font-weight: 600;
}
.conclave-open .conclave-status { color: var(--_warning); }
.conclave-ended:is([data-status="approved"], [data-status="edited"]) .conclave-status { color: var(--_accent); }
.conclave-ended:is([data-status="rejected"], [data-status="disputed"]) .conclave-status { color: var(--_danger); }
.conclave-warning, .conclave-error {
  box-sizing: border-box; width: 100%; margin: 0; padding: 0.5rem 0.75rem; border-inline-start: 3px solid; border-radius: var(--_radius);
  background: var(--_tint); color: var(--_warning); font-size: 0.875rem;
}
.conclave-error { color: var(--_danger); }
.conclave-input { padding: 0.75rem; border: 1px solid var(--_line); border-radius: var(--_radius); background: var(--_sunken); }
.conclave-facts { display: flex; flex-wrap: wrap; gap: 0.5rem 1.5rem; font-size: 0.8125rem; }
.conclave-party {
  display: inline-block; margin-block: 0.125rem; margin-inline-end: 0.25rem; padding-inline: 0.4rem;
  border: 1px solid var(--_line); border-radius: var(--_radius);
}
.conclave-row, .conclave-actions { display: flex; flex-wrap: wrap; gap: 0.5rem; align-items: baseline; }
.conclave-actions { padding-top: 0.875rem; border-top: 1px solid var(--_line); }
.conclave-actions:empty { display: none; }
.conclave-actions > label, .conclave-progress { display: grid; gap: 0.25rem; width: 100%; }
.conclave-progress > * { grid-area: 1 / 1; }
.conclave-progress > [aria-hidden="true"] { visibility: hidden; }

.conclave-button, .conclave-control {
  box-sizing: border-box; max-width: 100%; min-height: 2.75rem; margin: 0; padding: 0.5rem 1.25rem;
  border: 1px solid; border-color: var(--_quiet); border-radius: var(--_radius); background: var(--_background); color: inherit; font: inherit;
}
.conclave-button { font-weight: 600; cursor: pointer; }
.conclave-button:hover { filter: brightness(0.95); }
.conclave-button[aria-disabled="true"] { opacity: 0.55; cursor: default; }
.conclave-button[aria-busy="true"] { cursor: progress; }
.conclave-approve { border-color: var(--_accent); background: var(--_accent); color: var(--_background); }
.conclave-reject { border-color: var(--_danger); background: var(--_danger); color: var(--_background); }
.conclave-change { min-height: 1.75rem; margin-inline-start: auto; padding: 0 0.625rem; border-color: var(--_line); color: var(--_accent); font-size: 0.8125rem; }
.conclave-file { display: flex; gap: 0.625rem; align-items: center; padding: 0.375rem 0.75rem; border-color: var(--_line); font-weight: 400; text-align: start; }
.conclave-file::before { content: "↓" / ""; color: var(--_accent); font-size: 1.125rem; }

/* A phone zooms in on a control with a smaller font. */
.conclave-control { width: 100%; padding-inline: 0.75rem; font-size: 1rem; field-sizing: content; resize: vertical; }
.conclave-editor { display: grid; grid-template-columns: minmax(0, 1fr); gap: 0.5rem; width: 100%; }
.conclave-choice { display: flex; gap: 0.5rem; align-items: center; min-height: 2rem; }
.conclave-choice > input { flex: none; width: auto; accent-color: var(--_accent); }
.conclave-row > :is(dl, ol) { flex: 100%; min-width: 0; }
.conclave-comparison { display: flex; flex-wrap: wrap; gap: 0.5rem; width: 100%; }
.conclave-old, .conclave-new { flex: auto; min-width: 0; padding: 0.25rem 0.5rem; border: 1px dashed var(--_quiet); border-radius: var(--_radius); }
.conclave-new { border: 2px solid var(--_accent); background: var(--_background); }

.conclave-ended { gap: 0.375rem; padding-block: 0.875rem; }
.conclave-ended .conclave-header { display: flex; flex-wrap: wrap; justify-content: space-between; }
.conclave-ended .conclave-title { font-size: 1rem; }
.conclave-ended .conclave-body { margin-block: 0.625rem; }
.conclave-ended .conclave-actions { padding: 0; border: 0; }
.conclave-ended .conclave-actions > .conclave-button { min-height: 2rem; padding: 0 0.75rem; border-color: var(--_line); font-size: 0.8125rem; }
.conclave-summary { padding-block: 0.2rem; color: var(--_quiet); font-size: 0.8125rem; cursor: pointer; }
.conclave-summary > * { margin-inline-end: 0.75rem; }
.conclave-preview { display: inline-flex; flex-wrap: wrap; gap: 0 0.375rem; }
.conclave-preview > :last-child { color: var(--_text); }
`;
