// The check steps that need agents. They open two in-memory agents, which post to each other and to the deployment's
// own agent.

/** @import { AgentAddress } from "#client/node" */
/** @import { DeploymentConnection } from "./connection.mjs" */
/** @import { Step } from "./step.mjs" */
import { randomBytes } from "node:crypto";
import { setTimeout } from "node:timers/promises";
import { retireDevice } from "#client/app";
import { Endpoint, readFiles } from "#client/node";
import { StepFailure, StepSkipped, measureRepeated, startStopwatch, withTimeout } from "./step.mjs";

const POSTS = 4;
const FILE_BYTES = 1024 * 1024;

/**
 * How long to wait for the deployment's agent to go to sleep. An `AgentObject` closes 10 to 20 seconds after its last
 * envelope.
 */
const FALLS_ASLEEP_SECONDS = 25;

/**
 * How long clean-up waits for the deployment's agent to reply before closing a test device. Without this wait, the
 * agent's reply would stay pending forever.
 */
const REPLY_SECONDS = 3;

const CLEAN_UP_SECONDS = 10;
const NOTE = "This is a test message from `conclave check`.";

/**
 * @typedef {object} Settings
 * @property {AgentAddress} [agent] The deployment's own agent.
 * @property {() => boolean} storesFiles
 * @property {(name: string) => Promise<string | undefined>} admissionToken
 */

const randomAgentName = () => `check-${randomBytes(6).toString("hex")}`;

export class ConversationSteps {
  #connection;
  #settings;
  /** @type {Endpoint[]} */
  #endpoints = [];
  /** @type {string[]} */
  #leftovers = [];

  /** @param {DeploymentConnection} connection @param {Settings} settings */
  constructor(connection, settings) {
    this.#connection = connection;
    this.#settings = settings;
  }

  /** @type {Step[]} */
  steps = [
    { name: "post", needs: "publish", run: (signal) => this.#checkPost(signal) },
    { name: "file", needs: "post", run: (signal) => this.#checkFile(signal) },
    { name: "webhook", needs: "post", waitsSeconds: FALLS_ASLEEP_SECONDS, run: (signal) => this.#checkWebhook(signal) },
  ];

  /** Retires the test devices and closes their endpoints. Returns descriptions of what remains on the deployment. */
  async cleanUp() {
    const agents = this.#endpoints.map(async (endpoint) => {
      await withTimeout(REPLY_SECONDS, (signal) => endpoint.settled({ quietMs: 1_000, signal })).catch(
        this.#connection.failureLogger("settling"),
      );
      const left = endpoint.user
        ? await retireTestDevice(endpoint, this.#connection)
        : `the name ${endpoint.name}, which stays registered`;
      await withTimeout(CLEAN_UP_SECONDS, () => endpoint.close()).catch(this.#connection.failureLogger("closing"));
      return left;
    });
    return [...(await Promise.all(agents)), ...this.#leftovers];
  }

  async #checkPost(/** @type {AbortSignal} */ signal) {
    const elapsedMs = startStopwatch();
    const author = await this.#openTestAgent(signal);
    const reader = await this.#openTestAgent(signal);
    const opened = `2 agents opened in ${elapsedMs()} ms`;
    this.#leftovers.push("the envelopes of the test posts, the last two of which never expire");
    return `${await measureRepeated(POSTS, () => author.send(reader.address, NOTE, { signal }))}; ${opened}`;
  }

  /**
   * Opens an in-memory test agent. Prefers registering a device, which can be retired afterwards, to registering a
   * name, which stays taken permanently.
   */
  async #openTestAgent(/** @type {AbortSignal} */ signal) {
    const { clientOptions, logger } = this.#connection;
    const options = { ...clientOptions, logger, store: ":memory:", storageName: randomAgentName(), signal };
    const name = randomAgentName();
    const endpoint = await Endpoint.open(options)
      .catch(fallBackOnErrorCode("no-user", () => Endpoint.open({ ...options, name })))
      .catch(
        fallBackOnErrorCode("not-admitted", async () => {
          const admissionToken = await this.#settings.admissionToken(name);
          if (admissionToken === undefined)
            throw new StepSkipped(
              "the Registry refused to register a new name; set CONCLAVE_COOKIE or CONCLAVE_OPERATOR_TOKEN",
            );
          this.#connection.addSecrets(admissionToken);
          return Endpoint.open({ ...options, name, admissionToken });
        }),
      );
    this.#connection.addSecrets(endpoint.user?.slice("user:".length));
    this.#endpoints.push(endpoint);
    return endpoint;
  }

  async #checkFile(/** @type {AbortSignal} */ signal) {
    if (!this.#settings.storesFiles())
      throw new StepSkipped("file storage is disabled on this deployment; see CONCLAVE_FILES_ENABLED");
    const [author, reader] = this.#endpoints;
    const upMs = startStopwatch();
    const part = await author.attach(new File([randomBytes(FILE_BYTES)], "check.bin"), { signal });
    const up = upMs();
    const downMs = startStopwatch();
    this.#leftovers.push("a 1 MiB file, until it expires");
    // `download` also verifies the file's hashes.
    await reader.download(readFiles([part])[0], { signal });
    return `1 MiB uploaded in ${up} ms, downloaded in ${downMs()} ms`;
  }

  /**
   * Tests webhooks by posting to the deployment's sleeping agent. The deployment cannot reach this machine, but the
   * post needs the agent's signature, and only a webhook can wake the agent to sign it.
   */
  async #checkWebhook(/** @type {AbortSignal} */ signal) {
    const { agent } = this.#settings;
    if (!agent)
      throw new StepSkipped("needs --agent, because a webhook can wake your agent but cannot reach this machine");
    const [author] = this.#endpoints;
    if (!(await author.isRegistered(agent, { signal })))
      throw new StepFailure("unknown-agent", `${agent} is not registered`);
    await setTimeout(FALLS_ASLEEP_SECONDS * 1000, undefined, { signal });
    const elapsedMs = startStopwatch();
    this.#leftovers.push(`a message in the history of ${agent}`);
    await author.send(agent, NOTE, { signal });
    return `the agent signed the post after ${elapsedMs()} ms (woken by a webhook, unless it was still awake)`;
  }
}

/**
 * Returns a `catch` handler that falls back to `next` if the error has this code, and rethrows otherwise.
 * @type {<T>(code: string, next: () => Promise<T>) => (error: unknown) => Promise<T>}
 */
const fallBackOnErrorCode = (code, next) => (error) => (Object(error).code === code ? next() : Promise.reject(error));

function retireTestDevice(/** @type {Endpoint} */ device, /** @type {DeploymentConnection} */ connection) {
  // If a step has failed, its post may be uncertified. The first call then waits for it, and fails with a warning.
  const retire = () => withTimeout(2 * CLEAN_UP_SECONDS, (signal) => retireDevice(device, device.address, { signal }));
  return retire()
    .catch(fallBackOnErrorCode("delivery-pending", retire))
    .then(
      () => `the retired device ${device.name}`,
      (error) => {
        connection.failureLogger("retiring a device")(error);
        return `the device ${device.name}, which is still active: retire it in the app`;
      },
    );
}
