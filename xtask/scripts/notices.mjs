// `npm run notices`: generates the third-party licence notices for each program that we ship, using cargo-about for the
// Rust crates.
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

/** The programs that we ship. Each one's notices file is stored in its `folder`. */
export const PROGRAMS = [
  { title: "Conclave's backend", folder: "edge", targets: WASM },
  { title: "Conclave's client library", folder: "web-client", targets: WASM },
  { title: "Conclave's gateway", folder: "apps/gateway", targets: NATIVE },
];

/** @typedef {(typeof PROGRAMS)[number]} Program */

/** @param {Program} program */
export const noticesFile = ({ folder }) => `${folder}/THIRD_PARTY_NOTICES.txt`;

/**
 * Returns the third-party crates that are linked into the program, as a sorted list of `NAME VERSION`.
 * @param {Program} program
 */
export function linkedCrates(program) {
  const tree = cargo(program, "tree", "--locked", "--edges=normal,no-proc-macro", "--prefix=none", "--color=never");
  // The pattern skips workspace crates, which `cargo tree` prints with their path.
  const crates = [...tree.matchAll(/^(\S+) v(\S+)(?: \(\*\)| \(https:.*)?$/gm)];
  return [...new Set(crates.map(([, name, version]) => `${name} ${version}`))].sort();
}

/** @param {Program} program @param {string[]} words */
function cargo({ folder, targets }, ...words) {
  const selection = [`--manifest-path=${folder}/Cargo.toml`, ...targets.map((target) => `--target=${target}`)];
  return execFileSync("cargo", [...words, ...selection], { cwd: ROOT, encoding: "utf8", maxBuffer: 2 ** 28 });
}

/**
 * Returns a section for each distinct licence text among the program's crates, listing the crates that it covers.
 * @param {Program} program
 */
function crateSections(program) {
  const linked = linkedCrates(program);
  // Run offline, so that the result depends only on the crates' own files.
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
      // cargo-about also lists procedural macros, and crates that only other workspace members enable.
      if (!linked.includes(name)) continue;
      // If cargo-about recognises no licence file, it falls back to the licence's standard text, which lacks the
      // authors' names. That is acceptable only for Apache-2.0, so read the crate's own files for any other licence.
      const texts = source_path || id === "Apache-2.0" ? [text] : readCrateFiles(crate, /^LICEN[CS]E/i);
      assert.notEqual(texts.length, 0, `${name} has no text of ${id}: clarify it in xtask/about.toml`);
      // The Apache licence also requires us to redistribute any NOTICE file.
      for (const notice of [...texts, ...readCrateFiles(crate, /^NOTICE/i)]) {
        // Ignore whitespace when deduplicating, because most copies of a licence differ in nothing else.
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
 * Returns the contents of each file in the crate's root folder whose name matches `pattern`.
 * @param {Crate} crate @param {RegExp} pattern
 */
function readCrateFiles(crate, pattern) {
  const folder = path.dirname(crate.manifest_path);
  const names = fs.readdirSync(folder).filter((name) => pattern.test(name));
  return names.map((name) => fs.readFileSync(path.join(folder, name), "utf8"));
}

/**
 * Returns the notice for the Rust standard library, which cargo does not list. It is based on the toolchain's
 * `COPYRIGHT-library.html`.
 */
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

/**
 * Returns the notice for `@bufbuild/protobuf`, which is bundled into the client. The package has its licences only in
 * the headers of its scripts.
 */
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
            packageSection("@exodus/bytes", "LICENSE"),
            packageSection("bidi-js", "LICENSE.txt"),
            packageSection("client-zip", "LICENSE.txt"),
            packageSection("@noble/hashes", "LICENSE"),
            packageSection("image-dimensions", "license"),
            packageSection("linkify-it", "LICENSE"),
            packageSection("uc.micro", "LICENSE.txt"),
            packageSection("unzipit", "LICENSE.md"),
          ]
        : [];
    const sections = [heading, ...scripts, standardLibrarySection(), ...crateSections(program)];
    fs.writeFileSync(path.join(ROOT, noticesFile(program)), sections.join("\n"));
  }
}
