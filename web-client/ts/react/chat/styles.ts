/**
 * The chat's built-in styles, so that it looks right in an app that adds no CSS. The light and dark themes follow the
 * page's `color-scheme`.
 */
import { adoptStyles } from "../../evidence/adopt_styles.js";

/**
 * The theme variables. An app sets `--conclave-NAME` on any ancestor, and `--_NAME` resolves to that value or the
 * default. Each default is mixed with the text colour, so it is dark on a light page and light on a dark one. The
 * oldest supported browsers do not have `light-dark()`.
 */
const COLOURS = `
.conclave-chat, .conclave-conversations {
  --_background: var(--conclave-background, Canvas);
  --_text: var(--conclave-text, CanvasText);
  --_muted: var(--conclave-muted, color-mix(in srgb, #78867f 60%, var(--_text)));
  --_border: var(--conclave-border, color-mix(in srgb, var(--_text) 16%, transparent));
  --_warning: var(--conclave-warning, color-mix(in srgb, #b87400 60%, var(--_text)));
  --_accent: var(--conclave-accent, color-mix(in srgb, #1c9c74 60%, var(--_text)));
  --_on-accent: var(--_background);
  --_danger: var(--conclave-danger, color-mix(in srgb, #ff4626 60%, var(--_text)));
  --_radius: var(--conclave-radius, 0.5rem);
  --_sunken: color-mix(in srgb, var(--_text) 4%, var(--_background));
  --_edge: color-mix(in srgb, var(--_text) 48%, var(--_background));
}
`;

/**
 * The styles of the outer elements, which an app's classes can override but its CSS reset cannot. Tailwind's classes
 * are in a cascade layer and lose to every unlayered rule, so these rules join `components`, Tailwind's layer between
 * the reset and the utilities. A layer of our own would come last and win.
 *
 * An unlayered reset, such as `* { border: 0 }`, would then override both, so `revert-layer` hands those properties
 * back to the layers.
 */
const OUTER = `
@layer components {
  :where(.conclave-chat, .conclave-conversations) {
    box-sizing: border-box; min-width: 0; min-height: 0; color: var(--_text); font-size: 0.9375rem; line-height: 1.45; text-align: start; overflow-wrap: anywhere;
  }
  :where(.conclave-conversations) { overflow-y: auto; }
  :where(.conclave-chat) {
    position: relative; display: flex; flex-direction: column; height: 100%; overflow: hidden;
    border: 1px solid var(--_border); border-radius: calc(1.75 * var(--_radius)); background: var(--_background);
  }
}
:where(.conclave-chat, .conclave-conversations) {
  position: revert-layer; display: revert-layer; flex-direction: revert-layer; box-sizing: revert-layer; height: revert-layer; min-width: revert-layer; min-height: revert-layer;
  overflow: revert-layer; border-radius: revert-layer; background: revert-layer; color: revert-layer;
  font-size: revert-layer; line-height: revert-layer; text-align: revert-layer; overflow-wrap: revert-layer;
}
div:where(.conclave-chat) { border: revert-layer; }
`;

const COMMON = `
:where(.conclave-chat, .conclave-conversations) :where(*) { box-sizing: border-box; }
/* Firefox otherwise aligns a list item's text to the list's direction. */
.conclave-items, .conclave-items > li { margin: 0; padding: 0; list-style: none; text-align: start; }
:is(.conclave-export, .conclave-notice, .conclave-unsent, .conclave-buttons, .conclave-post, .conclave-bubble) > :is(p, details) { margin: 0; }
:is(.conclave-chat, .conclave-conversations) :focus-visible { outline: 2px solid; outline-color: var(--_accent); outline-offset: -2px; }
.conclave-hint { color: var(--_muted); font-size: 0.8125rem; }
.conclave-alert { margin: 0; color: var(--_danger); font-size: 0.8125rem; }
.conclave-caution { color: var(--_warning); font-size: 0.8125rem; }

.conclave-buttons { display: flex; flex-wrap: wrap; gap: 0.375rem; align-items: center; }
.conclave-action {
  flex: none; display: inline-flex; align-items: center; justify-content: center; width: auto; min-height: 2rem; margin: 0; padding: 0.25rem 0.75rem;
  border: 1px solid; border-color: var(--_edge); border-radius: var(--_radius); background: var(--_background); color: var(--_text);
  font: inherit; font-size: 0.8125rem; font-weight: 500; text-decoration: none; overflow-wrap: normal; cursor: pointer;
}
.conclave-action.conclave-action:focus-visible { outline-offset: 2px; }
.conclave-action:hover { border-color: var(--_text); }
.conclave-action.conclave-primary { border-color: var(--_accent); background: var(--_accent); color: var(--_on-accent); }
.conclave-action[aria-disabled] { border-color: var(--_border); color: var(--_muted); cursor: default; }
.conclave-action[data-icon] { width: 2.5rem; height: 2.5rem; padding: 0; border-color: transparent; border-radius: 50%; background: none; color: inherit; }
.conclave-action[data-icon]:hover { background: color-mix(in srgb, currentColor 14%, transparent); }
.conclave-action.conclave-action[data-icon]:focus-visible { outline-color: currentColor; outline-offset: -2px; }
.conclave-action[data-icon][aria-disabled] { opacity: 0.5; }
@media (pointer: coarse) { .conclave-action { min-height: 2.5rem; } }
.conclave-icon { width: 1.25rem; height: 1.25rem; fill: none; stroke: currentColor; stroke-width: 2; stroke-linecap: round; stroke-linejoin: round; }

.conclave-avatar {
  --_colour: var(--_accent);
  flex: none; display: inline-grid; place-items: center; width: var(--_size, 2rem); height: var(--_size, 2rem);
  border: 1px solid var(--_colour); border-radius: 50%; background: var(--_colour); color: var(--_on-accent);
  font-size: calc(var(--_size, 2rem) * 0.3 + 0.25rem); font-weight: 600; line-height: 1; text-transform: uppercase;
}
.conclave-avatar::before { content: attr(data-initial); }
.conclave-avatar[data-colour="1"] { --_colour: color-mix(in srgb, #c255bf 60%, var(--_text)); }
.conclave-avatar[data-colour="2"] { --_colour: var(--_warning); }
.conclave-avatar[data-colour="3"] { --_colour: color-mix(in srgb, #2f84ff 60%, var(--_text)); }
.conclave-avatar[data-missing] { border: 1px dashed var(--_edge); background: transparent; scale: 0.9; }
.conclave-avatar[data-missing]::before { content: none; }
@media (prefers-reduced-motion: no-preference) { .conclave-steps .conclave-avatar { transition: background 0.25s, scale 0.25s; } }
.conclave-avatars { --_size: 2.25rem; flex: none; display: flex; }
.conclave-avatars:empty { display: none; }
.conclave-avatars > :not(:only-child) { --_size: 1.375rem; }
.conclave-avatars > * + * { margin-top: 0.875rem; margin-inline-start: -0.5rem; }
.conclave-names { display: block; overflow: hidden; font-weight: 600; text-overflow: ellipsis; white-space: nowrap; }
.conclave-names > :not(:last-child)::after { content: ", "; color: var(--_muted); }
.conclave-title { display: block; width: fit-content; max-width: 100%; overflow: hidden; font-weight: 600; text-overflow: ellipsis; white-space: nowrap; }
.conclave-title + .conclave-names { font-size: 0.8125rem; font-weight: 400; }
.conclave-names small {
  display: inline; padding: 0 0.4rem; border: 1px solid var(--_border); border-radius: 1rem; color: var(--_muted); font-size: 0.6875rem; font-weight: 400;
}
`;

const LIST = `
.conclave-conversations > :is(p, details, .conclave-action) { width: auto; margin: 0.75rem 0.625rem; }
.conclave-conversations summary { padding-block: 0.5rem; cursor: pointer; }
.conclave-summary {
  position: relative; display: grid; grid-template-columns: 2.25rem minmax(0, 1fr) auto; gap: 0 0.625rem; align-items: center; width: 100%; margin: 0;
  padding: 0.625rem; border: 0; border-radius: var(--_radius); background: none; color: inherit; font: inherit; font-size: 0.875rem; text-align: start; cursor: pointer;
}
.conclave-summary:hover { background: var(--_sunken); }
.conclave-summary[aria-current] { background: color-mix(in srgb, var(--_accent) 12%, transparent); }
.conclave-summary > .conclave-avatars { grid-row: 1 / 3; }
.conclave-summary > .conclave-title + .conclave-names { grid-area: 2 / 2 / 3 / 4; }
.conclave-summary-time { color: var(--_muted); font-size: 0.75rem; white-space: nowrap; }
.conclave-summary-time > b { color: var(--_warning); font-weight: 600; }
.conclave-preview { grid-column: 2; display: flex; overflow: hidden; color: var(--_muted); font-size: 0.8125rem; white-space: pre; }
/* Truncate each text in its own box, or text that runs against the page's direction would lose its start. */
.conclave-preview > bdi, .conclave-preview-file > span, :is(.conclave-summary, .conclave-author) > .conclave-names bdi {
  display: inline-block; max-width: 100%; overflow: hidden; text-overflow: ellipsis; vertical-align: bottom; white-space: nowrap;
}
.conclave-preview > bdi:last-child { flex: 1 0 50%; max-width: max-content; }
.conclave-preview > b ~ bdi:last-child { flex-basis: 25%; }
.conclave-preview > .conclave-preview-file { display: flex; }
.conclave-preview:last-child { grid-column: 2 / 4; }
.conclave-badge {
  justify-self: end; padding: 0 0.45rem; border-radius: 1rem; background: var(--_accent); color: var(--_on-accent); font-size: 0.75rem; font-weight: 600;
}
.conclave-badge > span { position: absolute; width: 1px; height: 1px; overflow: hidden; clip-path: inset(50%); white-space: nowrap; }
`;

/**
 * The chat's overall layout. When height is limited, the timeline shrinks first, then the attached files, then the
 * banners. If the message field still does not fit, the whole frame scrolls.
 */
const FRAME = `
.conclave-chat > * { --_inset: max(12px, 2.5%, 50% - 24rem); flex: auto; display: flex; flex-direction: column; height: 100%; overflow: hidden auto; }
.conclave-chat > .conclave-placeholder { gap: 0.75rem; align-items: center; justify-content: center; flex-basis: 12rem; padding: 1rem; color: var(--_muted); }
/* Posts that arrive during a drag count as seen, so the overlay must not hide them. */
.conclave-chat > .conclave-drop {
  position: absolute; inset: 0.375rem; justify-content: end; height: auto; border: 2px dashed; border-radius: var(--_radius); pointer-events: none;
  background: color-mix(in srgb, currentColor 10%, transparent); color: var(--_accent); font-weight: 600; text-align: center;
}
.conclave-drop > span { padding: 1.125rem; background: var(--_background); }
.conclave-chat > .conclave-drop[data-effect="none"] { color: var(--_muted); }
.conclave-bar { flex: none; display: flex; flex-wrap: wrap; gap: 0.25rem 0.625rem; align-items: center; min-height: 3.5rem; padding: 0.25rem 1rem; border-bottom: 1px solid var(--_border); }
.conclave-bar > .conclave-avatars + div { flex: 1 4.5rem; min-width: 0; }
.conclave-bar h2 { margin: 0; padding: 0; border: 0; color: inherit; font: inherit; font-size: 1rem; line-height: 1.35; letter-spacing: normal; }
.conclave-bar .conclave-title { display: -webkit-box; -webkit-box-orient: vertical; -webkit-line-clamp: 3; white-space: normal; }
/* Never truncate the names: users must see who can read their posts. */
.conclave-bar .conclave-names { white-space: normal; }
@media (max-width: 30rem) { .conclave-bar > .conclave-avatars { display: none; } .conclave-bar h2 { font-size: 0.875rem; } }
.conclave-witnesses { flex: none; margin: 0; padding: 0.25rem 1rem; border-bottom: 1px solid var(--_border); font-size: 0.8125rem; }
.conclave-witnesses[open] { padding-bottom: 0.625rem; }
.conclave-witnesses > summary { display: list-item; padding-block: 0.1875rem; color: var(--_muted); cursor: pointer; }
.conclave-export:not(:empty) {
  display: grid; gap: 0.5rem; min-height: 3rem; padding: 0.75rem 1rem; overflow-y: auto;
  border-bottom: 1px solid var(--_border); background: var(--_sunken); font-size: 0.8125rem;
}
.conclave-export code { display: block; padding: 0; background: none; color: inherit; font-size: inherit; -webkit-user-select: all; user-select: all; }

.conclave-notices:not(:empty) { min-height: 2.25rem; max-height: 40%; overflow-y: auto; }
.conclave-notices > * {
  display: flex; flex-wrap: wrap; gap: 0.375rem 0.75rem; align-items: center; padding: 0.625rem var(--_inset);
  background: color-mix(in srgb, var(--_tone, var(--_warning)) 12%, var(--_background)); font-size: 0.8125rem;
}
.conclave-notice > p { flex: 1 12rem; overflow: hidden; }
.conclave-notice:is([data-kind="error"], [data-kind="changedKey"], [data-kind="postsChanged"]) { --_tone: var(--_danger); }
.conclave-notice:is([data-kind="ended"], [data-kind="onOtherDevice"], [data-kind^="group"], [data-kind="membersLeftBehind"], [data-kind="checkingPosts"], [data-kind="olderUnreadPosts"], [data-kind="skippedUnreadPosts"], [data-kind="postsNotShown"], [data-kind="waitingForMembers"]:not([data-needs-you])) { --_tone: var(--_muted); }
`;

const POSTS = `
/* Any shorter and only the last post's time would be visible, so new posts would never count as seen. */
.conclave-timeline { position: relative; flex: 1 1000000 24rem; min-height: 4.5rem; }
.conclave-timeline > .conclave-action { position: absolute; bottom: 0.75rem; left: 50%; translate: -50%; border-radius: 2rem; box-shadow: 0 4px 16px -4px #0006; }
/* A separate layer stops Chromium from repainting every visible post when a new one scrolls in. */
.conclave-scroller {
  position: absolute; inset: 0; display: flex; flex-direction: column; overflow: hidden auto; overflow-anchor: none; will-change: scroll-position;
}
/* Align a short conversation to the bottom, next to the message field. */
.conclave-scroller > div { margin-top: auto; padding: 1rem var(--_inset) 0.5rem; }
.conclave-scroller > div > :not(.conclave-items) { display: flex; width: fit-content; max-width: 26rem; margin: 0 auto 1rem; text-align: center; }

/* A group has the same height whether it is skipped or not. */
.conclave-group { display: flow-root; contain-intrinsic-block-size: auto 0px; }
:where(.conclave-group) :where(ul, ol) { margin-block: 0; }
.conclave-group[data-distant] { content-visibility: auto; }
/* Positioning gives each post a paint layer, which Chromium reuses instead of repainting it for every new post. */
.conclave-post { position: relative; }
/* The gutter is in pixels so that it does not grow with the font and squeeze the text. */
.conclave-chat .conclave-post { display: grid; grid-template-columns: 40px minmax(0, 1fr); justify-items: start; margin-top: 0.625rem; }
.conclave-chat .conclave-post[data-continues] { margin-top: 0.125rem; }
.conclave-chat .conclave-post[data-mine] { grid-template-columns: 1rem minmax(0, 1fr); justify-items: end; }
.conclave-post > * { grid-column: 2; max-width: 100%; }
.conclave-post > .conclave-avatar { --_size: 32px; grid-area: 2 / 1; }
.conclave-author { margin-bottom: 0.25rem; font-size: 0.8125rem; }
/* Visually hidden, but still available to screen readers. */
.conclave-post:is([data-continues], [data-mine]) > :is(.conclave-author, .conclave-avatar) { width: 1px; height: 1px; margin: 0; overflow: hidden; clip-path: inset(50%); }
.conclave-post > .conclave-bubble {
  grid-row: 2; display: grid; grid-template-columns: minmax(0, 1fr); gap: 0.375rem; max-width: min(100%, 32rem); padding: 0.5rem 0.875rem;
  border: 1px solid transparent; border-radius: calc(2.25 * var(--_radius)); border-start-start-radius: calc(0.6 * var(--_radius));
  background: color-mix(in srgb, var(--_text) 8%, var(--_background));
}
/* Clip stacked combining marks, which could otherwise paint over the rest of the page. */
.conclave-post-text, .conclave-quote > div { overflow: hidden; white-space: pre-wrap; }
.conclave-block { content-visibility: auto; contain-intrinsic-size: auto 32rem auto 24rem; }
.conclave-bubble > .conclave-block { display: grid; grid-template-columns: inherit; gap: inherit; }
.conclave-post-text:empty { display: none; }
.conclave-post-text[data-kind="data"] { padding: 0.25rem 0.5rem; border: 1px solid; border-radius: var(--_radius); font-family: ui-monospace, monospace; font-size: 0.8125em; }
.conclave-bubble > .conclave-quote { margin: 0; padding: 0; padding-inline-start: 0.5rem; border: 0; border-inline-start: 2px solid; color: inherit; font-size: 0.875em; }
.conclave-chat .conclave-quote > button {
  display: flex; flex-wrap: wrap; gap: 0 0.5rem; align-items: center; justify-content: start; max-width: 100%; min-height: 1.5rem; margin: 0; padding: 0;
  border: 0; outline-color: currentColor; outline-offset: 1px; background: none; color: inherit; font: inherit; text-align: start; cursor: pointer;
}
.conclave-quote .conclave-names { white-space: normal; }
.conclave-quote .conclave-names small { border-color: inherit; color: inherit; }
/* Containment stops a card from painting over its post's marks. */
.conclave-card {
  contain: paint; overflow-x: auto; margin-inline: -0.375rem; padding: 0.625rem 0.75rem 0.25rem; border: 1px solid var(--_border);
  border-radius: calc(1.5 * var(--_radius)); background: var(--_background); color: var(--_text);
}
/* Set per card, because toggling the attribute on the scroller would restyle every post. */
.conclave-card[data-moved] > div * { pointer-events: none !important; }
.conclave-card > details > summary { width: fit-content; padding: 0.375rem 0.25rem; color: var(--_muted); font-size: 0.75rem; cursor: pointer; }
.conclave-card > details > .conclave-post-text { margin-bottom: 0.5rem; }
/* The padding stops containment from clipping focus rings. */
.conclave-formatted > div { contain: paint; overflow-x: auto; margin: -0.125rem; padding: 0.125rem; }
.conclave-formatted > details > summary { width: fit-content; padding: 0.375rem 0.125rem 0.125rem; font-size: 0.75rem; opacity: 0.85; cursor: pointer; }
/* Highlight the focused post, such as the target of a quotation. */
.conclave-post:has(.conclave-receipt:focus) > .conclave-bubble { outline: 1px solid var(--_accent); outline-offset: 2px; }
.conclave-post > p { max-width: min(100%, 32rem); padding-top: 0.125rem; }
.conclave-outbox { justify-content: end; padding-top: 0.25rem; }
.conclave-post > .conclave-alert { font-weight: 600; }
.conclave-post[data-mine] > [data-mark] { text-align: end; }
.conclave-bubble > .conclave-attachment { margin-inline: -0.375rem; }
.conclave-bubble .conclave-alert { color: inherit; }
.conclave-post[data-mine] > .conclave-bubble {
  border-radius: calc(2.25 * var(--_radius)); border-end-end-radius: calc(0.6 * var(--_radius)); background: var(--_accent); color: var(--_on-accent);
}
.conclave-post:not([data-status="certified"]) > .conclave-bubble { border: 1px dashed var(--_edge); background: none; color: inherit; }

.conclave-receipt {
  --_size: 1.125rem;
  display: flex; flex-wrap: wrap; gap: 0 0.625rem; align-items: center; width: fit-content; min-height: 1.75rem; padding-block: 0.25rem;
  border-radius: var(--_radius); color: var(--_muted); font-size: 0.75rem; list-style: none; cursor: pointer;
}
/* A summary is a list item, so adding one would make Chromium renumber every list in the page. */
.conclave-receipt { counter-increment: none; }
/* Screen readers only. Find and copy skip generated content, and its alt text (after the slash) needs no layout. */
.conclave-sr-only { position: absolute; width: 1px; height: 1px; overflow: hidden; clip-path: inset(50%); white-space: nowrap; }
.conclave-sr-only::before { content: attr(data-text); content: "." / attr(data-text); }
.conclave-receipt::-webkit-details-marker { display: none; }
.conclave-post[data-mine] .conclave-receipt { flex-direction: row-reverse; margin-inline-start: auto; text-align: end; }
/* Stops a right-to-left page from reordering "7:15 AM". */
.conclave-time, .conclave-outcome, .conclave-summary-time { unicode-bidi: plaintext; }
.conclave-time { margin-inline-end: 0.25rem; }
.conclave-outcome { color: var(--_warning); }
.conclave-receipt:hover .conclave-outcome { text-decoration: underline; }
.conclave-post[data-status="certified"] .conclave-outcome { color: var(--_accent); }
.conclave-post[data-status="certified"] .conclave-outcome::before { content: "✓ "; content: "✓ " / ""; }
.conclave-post[data-status="failed"] .conclave-outcome { color: var(--_danger); }
.conclave-quorum { color: var(--_muted); font-size: 0.75rem; }
.conclave-post[data-mine] .conclave-quorum { text-align: end; }
.conclave-steps { display: none; gap: 0.5rem; }
.conclave-post [open] > .conclave-receipt .conclave-steps { display: flex; }
.conclave-steps > * { display: flex; gap: 1px; align-items: center; }
.conclave-steps > * > span:first-child { margin-inline-end: 0.2rem; }

.conclave-chat .conclave-aside { margin-block: 0.75rem; color: var(--_muted); font-size: 0.8125rem; text-align: center; }
.conclave-chat .conclave-first-new { display: flex; gap: 0.5rem; align-items: center; margin-top: 0.5rem; color: var(--_danger); font-size: 0.75rem; font-weight: 600; }
.conclave-chat .conclave-gap { display: flex; gap: 0.5rem; align-items: center; margin-block: 0.75rem; color: var(--_muted); font-size: 0.8125rem; }
.conclave-gap::before, .conclave-gap::after { content: ""; flex: 1; border-top: 1px dashed; }
.conclave-first-new::before { content: ""; flex: 1; border-top: 1px solid; }

.conclave-attachment {
  display: flex; flex-wrap: wrap; gap: 0.375rem 0.75rem; align-items: center; padding: 0.5rem 0.625rem; border: 1px solid var(--_border);
  border-radius: calc(1.5 * var(--_radius)); background: var(--_background); color: var(--_text); font-size: 0.875rem; line-height: 1.35;
}
/* File icon: a page with a clipped corner. */
.conclave-attachment::before {
  content: ""; flex: none; width: 1.25rem; height: 1.625rem; border-radius: 0.2rem; background: var(--_accent); clip-path: polygon(0 0, 60% 0, 100% 30%, 100% 100%, 0 100%);
}
.conclave-attachment > span { flex: 1; display: grid; min-width: 4rem; }
.conclave-attachment bdi { overflow: hidden; font-weight: 600; }
.conclave-attachment small { color: var(--_muted); unicode-bidi: plaintext; }
.conclave-chat .conclave-post-text a { outline-color: currentColor; color: inherit; font: inherit; text-decoration: underline; }
.conclave-chat progress { width: 100%; accent-color: var(--_accent); }
`;

const PICTURES = `
.conclave-chat .conclave-drawing { position: absolute; inset: 0; width: auto; max-width: 100%; height: auto; max-height: 100%; margin: auto; object-fit: contain; }
.conclave-chat .conclave-drawing[hidden] { display: none; }

/* The bubble stays visible on every side of a picture, so that the picture cannot fake the end of its post. */
.conclave-bubble .conclave-picture {
  position: relative; display: flex; flex-direction: column; gap: 0.5rem; align-items: center; justify-content: center;
  width: 20rem; min-width: 100%; max-width: 100%; aspect-ratio: 4 / 3; max-height: 15rem; margin: 0; overflow: hidden;
  border-radius: calc(1.25 * var(--_radius)); background: color-mix(in srgb, currentColor 7%, transparent); font-size: 0.8125rem; text-align: center;
}
.conclave-bubble > .conclave-picture { min-width: calc(100% + 1.125rem); max-width: calc(100% + 1.125rem); margin-inline: -0.5625rem; }
.conclave-bubble > .conclave-picture:is(:first-child, .conclave-viewer:first-child + *) { margin-top: -0.1875rem; }
.conclave-picture p { margin: 0 0.5rem; }
.conclave-chat :is(.conclave-enlarge, .conclave-thumbnail) { min-height: 0; margin: 0; padding: 0; border: 0; background: none; color: inherit; font: inherit; cursor: zoom-in; }
.conclave-chat .conclave-enlarge { position: absolute; inset: 0; width: 100%; height: 100%; border-radius: inherit; }
/*
 * This border stops a picture in the bubble's colour from passing as text. It is opaque and painted on top, so the
 * picture cannot hide it. It doubles as the focus ring.
 */
:is(.conclave-enlarge, .conclave-thumbnail)::after { content: ""; position: absolute; inset: 0; border: 1px solid var(--_edge); border-radius: inherit; }
:where(.conclave-post[data-mine][data-status="certified"]) .conclave-enlarge::after { border-color: currentColor; }
:is(.conclave-enlarge, .conclave-thumbnail):focus-visible::after { border: 2px solid var(--_accent); box-shadow: inset 0 0 0 2px var(--_background); }
/* Keep a file name closer to its own picture than to the next one. */
.conclave-bubble .conclave-picture + .conclave-attachment {
  flex-wrap: nowrap; width: 0; min-width: calc(100% + 0.5rem); margin: -0.125rem 0 0.25rem; padding: 0; border: 0; background: none; color: inherit; font-size: 0.8125rem;
}
.conclave-bubble .conclave-picture + .conclave-attachment:last-child { margin-bottom: -0.25rem; }
.conclave-picture + .conclave-attachment::before { content: none; }
.conclave-picture + .conclave-attachment > span { padding-block: 0.25rem; }
.conclave-picture + .conclave-attachment bdi { font-weight: 500; }
.conclave-picture + .conclave-attachment small { color: inherit; }
.conclave-picture + .conclave-attachment progress { accent-color: currentColor; }

.conclave-chat .conclave-thumbnail {
  position: relative; flex: none; width: 4rem; height: 4rem; overflow: hidden; border-radius: var(--_radius); background: var(--_sunken);
}
.conclave-attachment:has(> .conclave-thumbnail)::before { content: none; }

/* The enlarged view is dark in both themes, as in other messengers. */
.conclave-chat .conclave-viewer[open] {
  position: fixed; inset: 0; display: grid; grid-template: auto minmax(0, 1fr) auto / minmax(0, 1fr); gap: 0.5rem; width: auto; max-width: none; height: auto; max-height: none;
  margin: 0; padding: 0.5rem 0.75rem 1rem; overscroll-behavior: contain; border: 0; border-radius: 0; background: #111; color: #fff; font-size: 0.875rem;
}
.conclave-viewer-bar { display: flex; gap: 0.75rem; align-items: center; justify-content: space-between; padding-inline-start: 0.25rem; }
.conclave-viewer-frame { position: relative; display: grid; place-items: center; }
.conclave-viewer .conclave-drawing { outline: 1px solid #808080; }
.conclave-chat .conclave-viewer p { margin: 0; color: #ccc; font-size: 0.8125rem; text-align: center; }
`;

const COMPOSER = `
.conclave-composer { display: contents; }
.conclave-chat .conclave-composer > * { margin-inline: var(--_inset); }
.conclave-tray { flex-shrink: 1000; max-height: min(30dvh, 12.5rem); margin-top: 0.5rem; overflow-y: auto; }
.conclave-tray:has(> :not([data-state="sending"])) { min-height: 2.5rem; }
.conclave-tray > *, .conclave-composer > p { margin-block: 0 0.375rem; }
.conclave-location { display: grid; font-size: 0.8125rem; }
.conclave-location > label { display: flex; align-items: center; gap: 0.375rem; width: fit-content; min-height: 1.5rem; margin: 0; font: inherit; cursor: pointer; }
.conclave-location input { flex: none; width: 1rem; height: 1rem; margin: 0; accent-color: var(--_accent); }
.conclave-unsent { display: grid; gap: 0.375rem; padding: 0.5rem 0.625rem; overflow: hidden; border: 1px dashed var(--_edge); border-radius: calc(1.5 * var(--_radius)); }
.conclave-unsent > p { max-height: 2.9em; line-height: 1.45; overflow: hidden; white-space: pre-wrap; }
.conclave-unsent > .conclave-buttons > :first-child { flex: 1 10rem; width: auto; }
/* Most posts reach the timeline within milliseconds, so look like a timeline row at first, without buttons. */
.conclave-unsent[data-state="sending"] { animation: conclave-like-row 0s 0.4s backwards; }
.conclave-unsent[data-state="sending"] > .conclave-buttons { animation: conclave-late 0s 0.4s backwards; }
@keyframes conclave-like-row { from { gap: 0; width: fit-content; max-width: 32rem; margin-inline-start: auto; padding-inline: 0.875rem; border-radius: calc(2.25 * var(--_radius)); } }
@keyframes conclave-late { from { width: 0; height: 0; visibility: hidden; } }

.conclave-field { display: flex; align-items: end; flex: none; margin-bottom: 0.75rem; padding: 0.25rem; border: 1px solid var(--_edge); border-radius: calc(3 * var(--_radius)); }
/* Firefox before 121 lacks :has(), so use it only to remove the outline. */
.conclave-field:focus-within { outline: 2px solid var(--_accent); outline-offset: -1px; }
.conclave-field:has(button:focus) { outline: 0; }
/* Phones zoom in on a field whose font is any smaller. */
.conclave-chat .conclave-field > textarea {
  flex: 1; min-width: 0; min-height: 0; max-height: min(25dvh, 8.5rem); margin: 0; padding: 0.5rem 0.25rem; border: 0; outline: 0; box-shadow: none;
  background: none; color: inherit; font: inherit; font-size: 1rem; line-height: 1.5; resize: none;
}
.conclave-field > ::placeholder { color: var(--_muted); }
.conclave-field > input { display: none; }
.conclave-field > button {
  flex: none; display: grid; place-items: center; width: 2.5rem; height: 2.5rem; min-height: 0; margin: 0; padding: 0;
  border: 0; border-radius: 50%; background: none; color: var(--_muted); cursor: pointer;
}
.conclave-field > button:is(:hover, [aria-disabled="true"]) { background: var(--_sunken); }
.conclave-field > .conclave-primary[aria-disabled="false"] { background: var(--_accent); color: var(--_on-accent); }
.conclave-chat .conclave-field > button:focus-visible { outline-offset: 1px; }
`;

/**
 * Overrides for forced colours, such as Windows high contrast mode. There the browser removes our backgrounds but
 * leaves text coloured `Canvas` unchanged, which would make it invisible.
 */
const FORCED_COLOURS = `
@media (forced-colors: active) {
  .conclave-chat, .conclave-conversations { --_on-accent: CanvasText; }
  .conclave-summary[aria-current]:not(:focus-visible), .conclave-badge { outline: 1px solid; outline-offset: -1px; }
  .conclave-notices > * { border-top: 1px solid; }
  .conclave-attachment::before { background: CanvasText; }
  .conclave-action[aria-disabled], .conclave-field > [aria-disabled="true"] { color: GrayText; }
}
`;

const CHAT_STYLES = /* @__PURE__ */ [
  COLOURS,
  OUTER,
  COMMON,
  LIST,
  FRAME,
  POSTS,
  PICTURES,
  COMPOSER,
  FORCED_COLOURS,
].join("");

/** A `ref` callback for a component's outer element, which adds the chat's styles to its document or shadow root. */
export function injectStyles(node: HTMLElement | null): void {
  if (node !== null) adoptStyles(node, CHAT_STYLES);
}
