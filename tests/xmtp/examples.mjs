// Test fixtures that copy the two XMTP examples out of the checkout and start the bridge.

import assert from "node:assert/strict";
import fs from "node:fs";
import path from "node:path";
import { Deployment, temporaryFolder } from "../support/deployment.mjs";
import { Child } from "../support/machine.mjs";
import { root } from "../support/project.mjs";

/** Copies the examples into `folder`, without any packages that a developer has installed in them. */
export function copyExamples(folder) {
  const examples = path.join(root, "examples");
  const filter = (file) => !/node_modules|package-lock/.test(path.relative(examples, file));
  fs.cpSync(examples, folder, { recursive: true, filter });
}

/** Waits until a bridge is listening, and returns its gRPC and gRPC-Web addresses. */
export async function addressesOf(child) {
  const [grpc, web] = await Promise.all([child.line(/^gRPC /), child.line(/^gRPC-Web /)]);
  return { grpc: grpc.split(" ")[1], web: web.split(" ")[1] };
}

/** A test deployment, with one shard by default, and one or more bridges in front of it. */
export class Bridged {
  #folder = temporaryFolder();
  #children = [];

  /**
   * Starts the deployment with `options` and one bridge with `flags`. Stores the bridge's addresses in `this.grpc` and
   * `this.web`.
   */
  async start(options, flags = []) {
    copyExamples(this.#folder.path);
    fs.symlinkSync(path.join(import.meta.dirname, "node_modules"), path.join(this.#folder.path, "node_modules"));
    this.deployment = await Deployment.start({ shards: 1, ...options });
    this.bridge = this.spawn(this.deployment.url, ...flags);
    Object.assign(this, await addressesOf(this.bridge));
  }

  /** Starts a bridge process with the given arguments, listening on free ports. */
  spawn(...words) {
    const command = [process.execPath, "xmtp-bridge/main.ts", ...words, "--grpc-port", "0", "--web-port", "0"];
    const child = new Child(command, { cwd: this.#folder.path });
    this.#children.push(child);
    return child;
  }

  /** Stops the bridges and the deployment. Throws if the first bridge has logged a failure. */
  async stop() {
    await Promise.all(this.#children.map((child) => child.kill()));
    await this.deployment?.stop();
    this.#folder.remove();
    // If a name filter matches none of a file's tests, Node runs `after` before the bridge has started.
    if (this.bridge) assert.doesNotMatch(this.bridge.stderr, /failed/);
  }
}
