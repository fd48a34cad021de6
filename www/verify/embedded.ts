/** Unpacks the files that the build puts into the page: the verifier's module and the sample. */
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

/** A real export of scripted agents, and two forgeries of it. `make_sample.mjs` writes the real one. */
export const SAMPLES: Record<string, () => Promise<File>> = {
  conversation: () => sample("sample.jsonl"),
  changed: () => sample("sample-changed.jsonl", (text) => text.replace("4,800", "3,800")),
  cut: () => sample("sample-cut.jsonl", (text) => text.slice(0, text.lastIndexOf('{"actionCertifiedRecord"'))),
};
