// Runs endpoints and `conclave-agent` in child processes.

/** @import { SpawnOptionsWithoutStdio } from "node:child_process" */
/** @import * as client from "@conclave/client" */
/** @import { Address, Endpoint } from "@conclave/client" */
import { execFileSync, spawn } from "node:child_process";
import { once } from "node:events";
import fs from "node:fs";
import path from "node:path";
import { createInterface } from "node:readline";
import { Deployment } from "./deployment.mjs";
import { makeProject, root, tool } from "./project.mjs";
import { until } from "./until.mjs";

/** The command line that runs a script, for each supported runtime. */
export const RUNTIMES = {
  Node: [process.execPath],
  "Node 22.13": [path.join(root, "tests/runtimes/node_modules/node/bin/node")],
  Bun: [tool("bun")],
  Deno: [tool("deno"), "run", "--allow-all"],
};

/** The script of `conclave-agent`. `cargo xtask build agent` builds it. */
export const AGENT = path.join(root, "target/agent-package/dist/main.js");

export class Child {
  /** @type {string[]} */
  lines = [];
  stderr = "";

  /** @param {string[]} command @param {SpawnOptionsWithoutStdio} options */
  constructor([program, ...args], options) {
    this.process = spawn(program, args, options);
    this.process.stdin.on("error", () => undefined);
    this.process.stderr.on("data", (chunk) => (this.stderr += chunk));
    this.output = createInterface({ input: this.process.stdout }).on("line", (line) => this.lines.push(line));
    /** Resolves with the exit status when the process has exited. */
    this.ended = once(this.process, "close").then(([status]) => status);
  }

  /**
   * Waits for a line of stdout that matches `pattern`, and returns it.
   * @param {RegExp} pattern
   */
  line(pattern) {
    return until(`a line like ${pattern}`, () => this.lines.find((line) => pattern.test(line))).catch((error) => {
      throw new Error([error.message, ...this.lines, this.stderr].join("\n"));
    });
  }

  /** @param {NodeJS.Signals} [signal] */
  kill(signal = "SIGKILL") {
    this.process.kill(signal);
    return this.ended;
  }
}

/** An endpoint in a child process. */
export class Member extends Child {
  /** @type {PromiseWithResolvers<unknown>[]} */
  #responses = [];

  /** @param {string[]} command @param {SpawnOptionsWithoutStdio} options */
  constructor(command, options) {
    super(command, options);
    /** Resolves once the endpoint is open, with the time that opening took in milliseconds. */
    this.opened = this.#response();
    this.output.on("line", (line) => {
      const { id, result, error } = JSON.parse(line);
      if (error) this.#responses[id].reject(Object.assign(new Error(), error));
      else this.#responses[id].resolve(result);
    });
  }

  /**
   * Runs `work(endpoint, argument, theClientPackage)` in the child process, and resolves with its result.
   * @template A @param {(endpoint: Endpoint, argument: A, theClientPackage: typeof client) => unknown} work
   * @param {A} [argument]
   */
  run(work, argument) {
    this.process.stdin.write(`${JSON.stringify({ id: this.#responses.length, source: String(work), argument })}\n`);
    return this.#response();
  }

  /** Closes the endpoint, and waits for the process to exit on its own. */
  close() {
    this.process.stdin.end();
    return this.ended;
  }

  #response() {
    const response = Promise.withResolvers();
    this.#responses.push(response);
    void this.ended.then(() => response.reject(new Error(`the process ended\n${this.stderr}`)));
    response.promise.catch(() => undefined);
    return response.promise;
  }
}

/**
 * A test fixture with a deployment and a user's project that has the packed client installed. Stores are kept in a
 * state folder inside the project.
 */
export class Machine {
  /** @type {Child[]} */
  #children = [];
  #folder = "";
  /** @type {string | undefined} */
  #bundledMember;
  #runtime;

  /**
   * @param {string[]} [runtime] The default runtime for members. Benchmarks set it to measure the client as installed.
   */
  constructor(runtime) {
    this.#runtime = runtime;
  }

  async start(variables = {}, options = {}) {
    this.deployment = await Deployment.start({ shards: 1, variables, ...options });
    this.url = this.deployment.url;
    this.project = makeProject({ "member.mjs": fs.readFileSync(new URL("member.mjs", import.meta.url)) });
    this.#folder = this.project.path;
    const PATH = [path.dirname(process.execPath), process.env.PATH].join(path.delimiter);
    this.env = {
      ...process.env,
      PATH,
      TMPDIR: this.#folder,
      XDG_STATE_HOME: this.file("state"),
      CONCLAVE_URL: this.url,
      DENO_NO_UPDATE_CHECK: "1",
    };
  }

  async stop() {
    await this.stopChildren();
    await this.deployment?.stop();
    this.project?.remove();
  }

  stopChildren() {
    return Promise.all(this.#children.splice(0).map((child) => child.kill("SIGTERM")));
  }

  /** @param {string} name */
  file(name) {
    return path.join(this.#folder, name);
  }

  /** @param {string[]} command @param {SpawnOptionsWithoutStdio} [options] */
  spawn(command, { env, ...options } = {}, Kind = Child) {
    const child = new Kind(command, { cwd: this.#folder, env: { ...this.env, ...env }, ...options });
    this.#children.push(child);
    return child;
  }

  /**
   * Starts a process that opens an agent. If `runtime` is one of `RUNTIMES`, the process loads the client's scripts as
   * installed. Otherwise, Node loads them as a single bundle, which cuts the run time of a short-lived member by a
   * quarter.
   * @param {string} name @param {string[]} [runtime]
   */
  startMember(name, options = {}, runtime = this.#runtime) {
    const program = runtime ? [...runtime, "member.mjs"] : [process.execPath, this.#bundleMember()];
    const command = [...program, JSON.stringify({ url: this.url, name, ...options })];
    return /** @type {Member} */ (this.spawn(command, {}, Member));
  }

  #bundleMember() {
    if (this.#bundledMember) return this.#bundledMember;
    // Write the bundle next to the wasm module, because the client looks for the module there first.
    const file = this.file("node_modules/@conclave/client/dist/member.js");
    const flags = ["--bundle", "--format=esm", "--platform=node", "--log-level=error", `--outfile=${file}`];
    execFileSync(tool("esbuild"), ["member.mjs", ...flags], { cwd: this.#folder });
    return (this.#bundledMember = file);
  }

  /**
   * Like `startMember`, but also waits until the agent is open.
   * @param {Parameters<Machine["startMember"]>} args
   */
  async member(...args) {
    const member = this.startMember(...args);
    await member.opened;
    return member;
  }

  /**
   * Starts `conclave-agent --json` as the agent `name`.
   * @param {string} name @param {string[]} args @param {NodeJS.ProcessEnv} [env]
   */
  startCommand(name, args, env) {
    return this.spawn([process.execPath, "--no-warnings", AGENT, ...args, "--name", name, "--json"], { env });
  }

  /**
   * Runs a `conclave-agent` command to completion. Returns its parsed JSON output, with the exit status added as
   * `exit`.
   * @param {string} name @param {...string} args
   */
  async command(name, ...args) {
    const child = this.startCommand(name, args);
    const exit = await child.ended;
    return { exit, ...JSON.parse(child.lines[0] ?? child.stderr) };
  }
}

// Functions to pass to `Member.run`.

/** @param {Endpoint} endpoint @param {[Address, string]} post */
export const send = (endpoint, [to, text]) => endpoint.send(to, text);

/**
 * Acknowledges the next message and returns its text.
 * @param {Endpoint} endpoint
 */
export const takeMessage = async (endpoint) => {
  for await (const { message, acknowledge } of endpoint.messages()) {
    await acknowledge();
    return /** @type {{ text: string }} */ (message.content[0]).text;
  }
};

/** @param {Endpoint} endpoint @param {Address} address */
export const texts = (endpoint, address) =>
  Array.fromAsync(endpoint.history(address), ({ content }) => /** @type {{ text: string }} */ (content[0]).text);
