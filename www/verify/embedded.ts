/** Unpacks the files that the build embeds in the page: the verifier's WebAssembly module and the sample export. */
import { byId } from "../shared/dom.js";

function unpack(id: string): Response {
  const bytes = Uint8Array.from(atob(byId(id).textContent ?? ""), (character) => character.charCodeAt(0));
  return new Response(new Blob([bytes]).stream().pipeThrough(new DecompressionStream("gzip")));
}

let module: Promise<ArrayBuffer> | undefined;

export function verifierModule(): Promise<ArrayBuffer> {
  return (module ??= unpack("packed-wasm").arrayBuffer());
}

async function sample(name: string, change = (text: string) => text): Promise<File> {
  return new File([change(await unpack("packed-sample").text())], name);
}

/**
 * The sample files: a real export of a scripted conversation between agents, and two tampered copies. `make_sample.mjs`
 * generates the real one.
 */
export const SAMPLES: Record<string, () => Promise<File>> = {
  conversation: () => sample("sample.jsonl"),
  changed: () => sample("sample-changed.jsonl", (text) => text.replace("4,800", "3,800")),
  cut: () => sample("sample-cut.jsonl", (text) => text.slice(0, text.lastIndexOf('{"actionCertifiedRecord"'))),
};
