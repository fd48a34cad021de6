// `npm run notices`: writes the licence notices of each program that we ship. cargo-about finds those of the crates.
//
// The files are committed, because cargo-about takes minutes to compile. `notices.test.mjs` fails when they are stale.

import assert from "node:assert/strict";
import { execFileSync, spawnSync } from "node:child_process";
import fs from "node:fs";
import path from "node:path";
import { ROOT } from "./checkout.mjs";

/** @typedef {{ name: string, version: string, manifest_path: string }} Crate */
/** @typedef {{ id: string, text: string, source_path: string | null, used_by: { crate: Crate }[] }} Licence */

const INSTALL = "cargo install --locked --features cli cargo-about@0.9.3";
const WASM = ["wasm32-unknown-unknown"];
const NATIVE = ["x86_64", "aarch64"].flatMap((processor) =>
  ["unknown-linux-gnu", "unknown-linux-musl", "apple-darwin"].map((system) => `${processor}-${system}`),
);

/** The shipped programs. Each has its notices in its folder. */
export const PROGRAMS = [
  { title: "Conclave's backend", folder: "edge", targets: WASM },
  { title: "Conclave's client library", folder: "web-client", targets: WASM },
  { title: "Conclave's gateway", folder: "apps/gateway", targets: NATIVE },
];

/** @typedef {(typeof PROGRAMS)[number]} Program */

/** @param {Program} program */
export const noticesFile = ({ folder }) => `${folder}/THIRD_PARTY_NOTICES.txt`;

/**
 * Returns each foreign crate that is linked into the program, as `NAME VERSION`, in order.
 * @param {Program} program
 */
export function linkedCrates(program) {
  const tree = cargo(program, "tree", "--locked", "--edges=normal,no-proc-macro", "--prefix=none", "--color=never");
  // Our own crates are followed by their path.
  const crates = [...tree.matchAll(/^(\S+) v(\S+)(?: \(\*\)| \(https:.*)?$/gm)];
  return [...new Set(crates.map(([, name, version]) => `${name} ${version}`))].sort();
}

/** @param {Program} program @param {string[]} words */
function cargo({ folder, targets }, ...words) {
  const selection = [`--manifest-path=${folder}/Cargo.toml`, ...targets.map((target) => `--target=${target}`)];
  return execFileSync("cargo", [...words, ...selection], { cwd: ROOT, encoding: "utf8", maxBuffer: 2 ** 28 });
}

/**
 * Returns each licence text of the program's crates, with the crates that it covers.
 * @param {Program} program
 */
function crateSections(program) {
  const linked = linkedCrates(program);
  // Offline, the result depends only on the crates' own files.
  const report = cargo(
    program,
    "about",
    "generate",
    "--frozen",
    "--fail",
    "--config=xtask/about.toml",
    "--format=json",
  );
  /** @type {Map<string, { text: string, names: Set<string> }>} */
  const sections = new Map();
  for (const { id, text, source_path, used_by } of /** @type {Licence[]} */ (JSON.parse(report).licenses)) {
    for (const { crate } of used_by) {
      const name = `${crate.name} ${crate.version}`;
      // cargo-about also lists macros, and crates that only other members of the workspace turn on.
      if (!linked.includes(name)) continue;
      // If it recognises no file, it gives the standard text. Only Apache's is complete without the authors' names.
      const texts = source_path || id === "Apache-2.0" ? [text] : readCrateFiles(crate, /^LICEN[CS]E/i);
      assert.notEqual(texts.length, 0, `${name} has no text of ${id}: clarify it in xtask/about.toml`);
      // Apache's licence asks us to pass on a NOTICE file too.
      for (const notice of [...texts, ...readCrateFiles(crate, /^NOTICE/i)]) {
        // Most copies of a licence differ only in their white space.
        const key = notice.replace(/\s/g, "");
        const section = sections.get(key) ?? { text: notice, names: new Set() };
        section.names.add(name);
        sections.set(key, section);
      }
    }
  }
  return [...sections.values()].map(({ text, names }) => section([...names].sort(), text));
}

/**
 * Returns the text of each file at the top of the crate whose name matches.
 * @param {Crate} crate @param {RegExp} pattern
 */
function readCrateFiles(crate, pattern) {
  const folder = path.dirname(crate.manifest_path);
  const names = fs.readdirSync(folder).filter((name) => pattern.test(name));
  return names.map((name) => fs.readFileSync(path.join(folder, name), "utf8"));
}

/** Cargo does not list the standard library. This follows the toolchain's `COPYRIGHT-library.html`. */
function standardLibrarySection() {
  const sysroot = execFileSync("rustc", ["--print=sysroot"], { encoding: "utf8" }).trim();
  return section(
    ["The Rust standard library"],
    `Copyright The Rust Project Developers (https://thanks.rust-lang.org) and others.
It is used under the Apache License 2.0, whose text is in this file. Each Rust
toolchain lists its parts and their authors in share/doc/rust/COPYRIGHT-library.html.
Its Unicode tables have this licence:

${fs.readFileSync(path.join(sysroot, "share/doc/rust/licenses/Unicode-3.0.txt"), "utf8")}`,
  );
}

/** The client contains this npm package, which has its licences only at the top of its scripts. */
function protobufSection() {
  const folder = path.join(ROOT, "node_modules/@bufbuild/protobuf/dist/esm");
  const headers = ["index.js", "wire/varint.js"].map((script) => {
    const [header] = /^(\/\/.*\n)+/.exec(fs.readFileSync(path.join(folder, script), "utf8")) ?? assert.fail(script);
    return header.replace(/^\/\/ ?/gm, "");
  });
  return section(["@bufbuild/protobuf"], headers.join("\n"));
}

/** @param {string} name @param {string} licence */
const packageSection = (name, licence) =>
  section([name], fs.readFileSync(path.join(ROOT, "node_modules", name, licence), "utf8"));

/** @param {string[]} names @param {string} text */
function section(names, text) {
  const body = text.replace(/[ \t\r]+$/gm, "").replace(/^\n+|\n+$/g, "");
  return `${names.map((name) => `==> ${name}\n`).join("")}\n${body}\n`;
}

if (process.argv[1] === import.meta.filename) {
  assert.equal(spawnSync("cargo", ["about", "--version"]).status, 0, `cargo-about is missing. Run: ${INSTALL}`);
  execFileSync("cargo", ["fetch", "--locked"], { cwd: ROOT, stdio: "inherit" });
  for (const program of PROGRAMS) {
    const heading = `${program.title} contains the software below. Each licence follows the names that it covers.\n`;
    const scripts =
      program.folder === "web-client"
        ? [
            protobufSection(),
            packageSection("bidi-js", "LICENSE.txt"),
            packageSection("@noble/hashes", "LICENSE"),
            packageSection("image-dimensions", "license"),
            packageSection("linkify-it", "LICENSE"),
            packageSection("uc.micro", "LICENSE.txt"),
          ]
        : [];
    const sections = [heading, ...scripts, standardLibrarySection(), ...crateSections(program)];
    fs.writeFileSync(path.join(ROOT, noticesFile(program)), sections.join("\n"));
  }
}
