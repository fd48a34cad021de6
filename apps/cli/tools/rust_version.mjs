// Checks for the Rust toolchain that a build needs.

import { spawnSync } from "node:child_process";
import fs from "node:fs";
import { Failure } from "../shared/failure.mjs";
import { checkoutPath } from "./checkout_path.mjs";

/** Throws, saying what to install, if Rust is missing or older than `Cargo.toml` requires. */
export function checkRust() {
  const [, needed] = /^rust-version = "(.+)"/m.exec(fs.readFileSync(checkoutPath("Cargo.toml"), "utf8")) ?? [];
  const { stdout } = spawnSync("cargo", ["--version"], { cwd: checkoutPath(), encoding: "utf8" });
  const found = /^cargo ([\d.]+)/.exec(stdout ?? "")?.[1];
  const requirement = `building Conclave needs Rust ${needed} or later`;
  if (found === undefined)
    throw new Failure(`${requirement}; install it from https://rustup.rs, and run this again in a new terminal`);
  if (found.localeCompare(needed, "en", { numeric: true }) < 0)
    throw new Failure(`${requirement}, but you have ${found}; run \`rustup update\`, or see https://rustup.rs`);
}
