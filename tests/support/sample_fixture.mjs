// @ts-nocheck
// Provides the environment that the guides' code samples assume: a deployment, an open `endpoint`, and agents to talk
// to.

import { Console } from "node:console";
import { createRequire } from "node:module";
import path from "node:path";
import { Writable } from "node:stream";
import { AgentObjects } from "./agent_objects.mjs";
import { Machine } from "./machine.mjs";
import { OPERATOR } from "./operator.mjs";
import { root } from "./project.mjs";
import { PushReceiver } from "./push.mjs";
import { evaluate } from "./samples.mjs";
import { until } from "./until.mjs";
import { loginToken, PROGRAM_KEY, WITH_USERS } from "./users.mjs";

/** Matches the deployment URLs used in the guides, which are replaced with the test deployment's URL. */
const ADDRESSES = /"(http:\/\/127\.0\.0\.1:8787|https:\/\/conclave\.example|\/conclave)"/g;

/** The user to sign in as when a sample passes neither a name nor a credential. This simulates a page's cookie. */
const SIGNED_IN = "erin@example.org";

/**
 * A deployment shared by all samples. Stores are kept in memory, but an agent that is reopened still has its history.
 */
export class SampleFixture {
  machine = new Machine();
  #objects = new AgentObjects();
  #partners = new Map();
  /** The endpoints that the current sample has open. */
  opened = [];
  /** The console output of the current sample. */
  printed = "";
  /**
   * The promise for the current sample, if it was started with `runDuring`. Such a sample runs until its endpoints are
   * closed.
   */
  #running;

  async start() {
    this.receiver = await PushReceiver.start();
    await this.#objects.listen();
    await this.machine.start({
      ...WITH_USERS,
      ...OPERATOR,
      CONCLAVE_FILES_ENABLED: true,
      CONCLAVE_LIMITS_FACTOR: 100,
      CONCLAVE_PUSH_LOCAL_ORIGINS: [this.receiver.origin, this.#objects.url].join(),
    });
    this.url = this.machine.url;
  }

  /**
   * Imports an entry point of a packaged library. If it exports `Endpoint`, that is wrapped to use an in-memory store
   * and to supply a default credential.
   */
  load = async (specifier) => {
    const module = await import(createRequire(this.machine.file("package.json")).resolve(specifier));
    if (!module.Endpoint) return module;
    const { Endpoint } = module;
    const filled = async (options) => ({
      credential: options.name ? PROGRAM_KEY : await loginToken(SIGNED_IN),
      ...options,
      store: ":memory:",
    });
    const kept = (endpoint) => (this.opened.push(endpoint), endpoint);
    const elsewhere = { url: this.url, store: this.machine.file("arrived.db"), credential: PROGRAM_KEY };
    return {
      ...module,
      Endpoint: {
        open: async (options) => kept(await Endpoint.open(await filled(options))),
        deleteStore: async (options) => Endpoint.deleteStore(await filled(options)),
        transferIn: async (file, passphrase) => kept(await Endpoint.transferIn(file, passphrase, elsewhere)),
      },
    };
  };

  /** Opens the agent named `who`, or a device if `who` is `user:ID`. The endpoint is closed when the sample ends. */
  async open(who, options) {
    const { Endpoint } = await this.load("@conclave/client");
    const identity = who.startsWith("user:") ? { credential: await loginToken(who.slice(5)) } : { name: who };
    return Endpoint.open({ url: this.url, ...identity, ...options });
  }

  /** Like `open`, but the endpoint stays open and is reused by later samples. */
  async partner(who) {
    if (!this.#partners.has(who)) {
      await this.open(who);
      this.#partners.set(who, this.opened.pop());
    }
    return this.#partners.get(who);
  }

  /** Runs a sample to completion. See {@link evaluate}. */
  async run(code, scope) {
    const write = (chunk, _, done) => ((this.printed += chunk), done());
    const { Endpoint } = await this.load("@conclave/client");
    const around = { console: new Console(new Writable({ write })), Endpoint, url: this.url, ...scope };
    return evaluate(code.replace(ADDRESSES, JSON.stringify(this.url)), around, this.load);
  }

  /** Runs a long-running sample in the background and waits for `during`. Rejects as soon as the sample fails. */
  async runDuring(code, scope, during) {
    this.#running = this.run(code, scope);
    await Promise.race([during(), this.#running.then(() => new Promise(() => {}))]);
  }

  prints(pattern) {
    return until(`the sample to print ${pattern}`, () => pattern.test(this.printed)).catch((error) => {
      throw new Error(`${error.message}\n${this.printed}`);
    });
  }

  /**
   * Starts a Worker whose Durable Object extends the `Sample` class in `code`, and returns a function that calls a
   * method on the agent `name`. The sample can call `note(...)` to record values, which the `notes` method returns.
   */
  async startObject(name, code) {
    const router = JSON.stringify(path.join(root, "tests/support/agent_objects/worker.js"));
    const worker = `export { default } from ${router};
      const notes = [];
      const note = (...words) => void notes.push(words);
      ${code}
      export class Agent extends Sample {
        notes() { return notes; }
        options(name) {
          const { CONCLAVE_URL: url, PUBLIC_URL, CREDENTIAL: credential } = this.env;
          return { ...super.options(name), url, credential, webhook: PUBLIC_URL + "/" + name + "/webhook" };
        }
      }`;
    this.machine.project.write("worker.js", worker);
    this.#objects.credential = PROGRAM_KEY;
    await this.#objects.start(this.url, path.relative(root, this.machine.file("worker.js")));
    return (method, ...args) => this.#objects.call(name, method, ...args);
  }

  /**
   * Ends the current sample by closing its endpoints. This fails any call that the sample has in flight, so the
   * resulting `closed` and `delivery-pending` errors are ignored.
   */
  async clear() {
    const running = this.#running;
    this.#running = undefined;
    await Promise.all(this.opened.splice(0).map((endpoint) => endpoint.close()));
    this.printed = "";
    await running?.catch((error) => {
      if (!["closed", "delivery-pending"].includes(error.code)) throw error;
    });
  }

  async stop() {
    await Promise.all(Array.from(this.#partners.values(), (endpoint) => endpoint.close()));
    await Promise.all([this.#objects.stop(), this.receiver?.stop(), this.machine.stop()]);
  }
}
