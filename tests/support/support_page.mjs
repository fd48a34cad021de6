// Renders a conversation with the support page's components from examples/deal-room, without a browser. Node cannot
// load JSX, so the components are bundled first.

import { createRequire } from "node:module";
import path from "node:path";
import { compileFunction } from "node:vm";
import { build } from "esbuild";
import { root } from "./project.mjs";

const ENTRY = `
  import { renderToStaticMarkup } from "react-dom/server";
  import { Posts } from "./examples/deal-room/src/posts.jsx";
  module.exports = (props) => renderToStaticMarkup(<Posts {...props} />);`;

const { outputFiles } = await build({
  stdin: { contents: ENTRY, loader: "jsx", resolveDir: root },
  bundle: true,
  write: false,
  platform: "node",
  jsx: "automatic",
  external: ["react", "react-dom", "*/conclave_web_client.js"],
  alias: {
    "@conclave/client": path.join(root, "web-client/ts/index.ts"),
    "@conclave/client/app": path.join(root, "web-client/ts/app.ts"),
    "@conclave/client/verify": path.join(root, "web-client/ts/verify.ts"),
  },
  logLevel: "error",
});
const bundle = { exports: (/** @type {object} */ _props) => "" };
compileFunction(outputFiles[0].text, ["module", "require"])(bundle, createRequire(import.meta.url));

/** Renders the `Posts` component with the given props, and returns its HTML. */
export const supportHtml = bundle.exports;

/** Returns the text of each post's card in `html`, in document order. @param {string} html */
export const cardTexts = (html) =>
  Array.from(html.matchAll(/<li.*?<\/li>/gs), ([card]) =>
    card
      .replace(/(<.*?>)+/g, " ")
      .replaceAll("&#x27;", "'")
      .trim(),
  );
