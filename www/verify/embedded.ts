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

/** How each sample differs from `sample.jsonl`, which is a real export of three scripted agents. */
export const SAMPLES: Record<string, (text: string) => string> = {
  original: (text) => text,
  changed: (text) => text.replace("4,800", "3,800"),
  cut: (text) => text.slice(0, text.lastIndexOf('{"actionCertifiedRecord"')),
};

export function sampleText(): Promise<string> {
  return unpack("packed-sample").text();
}
