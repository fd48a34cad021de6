// The check steps that need no agent: they connect to the backend, then publish and read envelopes on throwaway topics.

/** @import { DeploymentConnection } from "./connection.mjs" */
/** @import { Step } from "./step.mjs" */
/** @import { StreamTransport } from "./streams.mjs" */
import { randomBytes } from "node:crypto";
import { Backend, topics } from "#client/backend";
import { StepFailure, StepSkipped, measureRepeated, startStopwatch } from "./step.mjs";
import { StreamScanner, streamOverHttp, streamOverWebSocket } from "./streams.mjs";

const PUBLISHES = 6;

/**
 * How many envelopes a stream step delivers. All deliveries on a stream share one CPU limit, and this many should
 * exceed that of the free plan.
 */
const DELIVERIES = 12;

/** The default path prefixes of a standalone backend and of a backend embedded in an app's Worker. */
const USUAL_PREFIXES = ["", "/conclave"];

/** The timeout for probing other path prefixes for a backend, in milliseconds. */
const PROBE_TIMEOUT_MS = 3_000;

export class EnvelopeSteps {
  #connection;
  /** @type {Backend | undefined} */
  #backend;
  #published = 0;

  constructor(/** @type {DeploymentConnection} */ connection) {
    this.#connection = connection;
  }

  /** @type {Step[]} */
  steps = [
    { name: "reach", run: (signal) => this.#checkConnection(signal) },
    { name: "publish", needs: "reach", run: (signal) => this.#publishAndRead(signal) },
    { name: "stream", needs: "publish", run: (signal) => this.#checkStream(streamOverHttp, signal) },
    {
      name: "socket",
      needs: "publish",
      run: async (signal) => {
        if (typeof WebSocket !== "function")
          throw new StepSkipped("this version of Node does not support WebSockets; use Node 22 or later");
        return this.#checkStream(streamOverWebSocket, signal);
      },
    },
  ];

  /** The deployment's configuration, or `undefined` until the `reach` step has connected. */
  get configuration() {
    return this.#backend?.configuration;
  }

  /** Descriptions of the data that these steps leave on the deployment. */
  get leftoverDataNotes() {
    const days = Math.ceil((this.configuration?.retention.welcomeSeconds ?? 0) / 86_400);
    return this.#published > 0 ? [`${this.#published} small envelopes, which expire in ${days} days`] : [];
  }

  async #checkConnection(/** @type {AbortSignal} */ signal) {
    const elapsedMs = startStopwatch();
    try {
      this.#backend = await Backend.connect({ ...this.#connection.clientOptions, signal });
    } catch (error) {
      throw new StepFailure("refused", this.#connection.formatRedacted(error), await this.#findOtherBackendUrl(signal));
    }
    return `${elapsedMs()} ms`;
  }

  /**
   * Probes the default path prefixes on the same host, and returns a URL at which a backend responds, if any. Sends no
   * credential or cookie.
   */
  async #findOtherBackendUrl(/** @type {AbortSignal} */ outer) {
    const { origin } = new URL(this.#connection.url);
    const signal = AbortSignal.any([outer, AbortSignal.timeout(PROBE_TIMEOUT_MS)]);
    const urls = USUAL_PREFIXES.map((prefix) => origin + prefix).filter((url) => url !== this.#connection.url);
    // Expected: no backend responds at any of these paths.
    return Promise.any(urls.map((url) => Backend.connect({ url, signal }).then(() => url))).catch(() => undefined);
  }

  async #publishAndRead(/** @type {AbortSignal} */ signal) {
    const key = randomBytes(32);
    const times = await measureRepeated(PUBLISHES, () => this.#publish(key, randomBytes(32), signal));
    let count = 0;
    for await (const _ of this.#connectedBackend.query(topics.welcomes(key), { signal })) count += 1;
    if (count !== PUBLISHES) throw new StepFailure("wrong", `published ${PUBLISHES} envelopes, but read back ${count}`);
    return times;
  }

  /**
   * Opens a stream and measures the latency from each publish to its arrival on that stream.
   * @param {StreamTransport} transport
   * @param {AbortSignal} signal
   */
  async #checkStream(transport, signal) {
    const key = randomBytes(32);
    const stream = new StreamScanner(transport(this.#connection, topics.welcomes(key), signal));
    await stream.readUntil();
    return measureRepeated(DELIVERIES, () => {
      const data = randomBytes(32);
      return Promise.all([this.#publish(key, data, signal), stream.readUntil(data)]);
    });
  }

  /**
   * Publishes `data` as a Welcome, the kind of envelope that may contain arbitrary bytes.
   * @param {Uint8Array} installationKey
   * @param {Uint8Array} data
   * @param {AbortSignal} signal
   */
  async #publish(installationKey, data, signal) {
    await this.#connectedBackend.publish([{ kind: "welcome", installationKey, data }], { signal });
    this.#published += 1;
  }

  get #connectedBackend() {
    return /** @type {Backend} */ (this.#backend);
  }
}
