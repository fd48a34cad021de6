/**
 * Opens the streams to one deployment, each over a WebSocket or an HTTP response body. Their outcomes reveal whether
 * WebSockets are blocked, so this module reports them to `SocketHealth`, and opens a trial socket when `SocketHealth`
 * requests one.
 */
import type { Log } from "../../rules/log/log.js";
import type { Bytes } from "../../rules/util/bytes.js";
import type { AgentProofSource } from "./agent_proof.js";
import { openHttpBodyTransport } from "./http_body_transport.js";
import type { CallerIdentity, CredentialSource } from "./credential.js";
import type { HttpSender } from "./http_sender.js";
import type { NetworkWatcher } from "./network_watch.js";
import { openSocketTransport } from "./socket.js";
import type { SocketHealth } from "./socket_health.js";
import type { RpcCounters } from "./statistics.js";
import { type TransportOpener, Stream } from "./stream.js";

/** The components of a connection that its streams depend on. */
export interface StreamDependencies {
  readonly credential: CredentialSource;
  readonly sender: HttpSender;
  readonly counters: RpcCounters;
  readonly network: NetworkWatcher;
  readonly health: SocketHealth;
}

/** The interval at which the deployment itself rechecks the login of an open stream. */
const RECHECK_MS = 60_000;

type TransportKind = "socket" | "body";

export class StreamOpener {
  readonly #url: string;
  readonly #parts: StreamDependencies;
  readonly #streams = new Map<Stream, TransportKind>();
  /** When a rejected login last caused a check of the streams, by the path of the rejected RPC. */
  readonly #checkedAtMs = new Map<string, number>();

  constructor(url: string, parts: StreamDependencies) {
    this.#url = url;
    this.#parts = parts;
  }

  /** Opens a stream over a WebSocket. `takeEarly` supplies a socket that is already connecting, if there is one. */
  openOverSocket(path: string, proofs: AgentProofSource | undefined, takeEarly: () => WebSocket | undefined): Stream {
    const { health } = this.#parts;
    const onConnectResult = (isConnected: boolean) =>
      isConnected ? health.clearSuspicion() : health.onSocketFailed(path);
    return this.#open("socket", path, proofs, (caller, sink) =>
      openSocketTransport(this.#url + path, caller, sink, onConnectResult, takeEarly()),
    );
  }

  openOverHttp(path: string, body: Bytes, proofs: AgentProofSource | undefined, log: Log): Stream {
    const { health, sender } = this.#parts;
    return this.#open("body", path, proofs, (caller, sink) =>
      openHttpBodyTransport(path, body, { ...caller, http: sender }, (item) => {
        if ("message" in item) this.#openTrialSocketIfDue(caller, log);
        else health.clearSuspicion();
        sink(item);
      }),
    );
  }

  /**
   * Checks every open stream, because the deployment has rejected the login of a call to `path`. The user may have
   * signed out, and the streams must not keep receiving on that user's behalf.
   *
   * A stream that reopens makes the engine retry its calls at once. If the app rejects only that RPC, the two would
   * loop, so repeated rejections cause at most one check in `RECHECK_MS`.
   */
  onLoginRejected(path: string): void {
    const nowMs = Date.now();
    if (Math.abs(nowMs - (this.#checkedAtMs.get(path) ?? -Infinity)) < RECHECK_MS) return;
    this.#checkedAtMs.set(path, nowMs);
    for (const [stream] of [...this.#streams]) stream.checkLiveness();
  }

  /** Records that a call to `path` has succeeded, so that its next rejection checks the streams at once. */
  onCallSucceeded(path: string): void {
    this.#checkedAtMs.delete(path);
  }

  avoidSockets(log: Log): void {
    log.info("WebSockets are blocked, falling back to HTTP");
    this.#parts.health.block(Date.now());
  }

  #open(
    kind: TransportKind,
    path: string,
    proofs: AgentProofSource | undefined,
    openTransport: TransportOpener,
  ): Stream {
    const { credential, counters, network } = this.#parts;
    const openAndCount: TransportOpener = (caller, sink) => {
      counters.count(path);
      return openTransport(caller, sink);
    };
    const stream: Stream = new Stream(credential, proofs, openAndCount, () => {
      this.#streams.delete(stream);
      stopListening();
    });
    const stopListening = network.listen(() => stream.checkLiveness());
    this.#streams.set(stream, kind);
    return stream;
  }

  #openTrialSocketIfDue(caller: CallerIdentity, log: Log): void {
    const { health, counters } = this.#parts;
    const path = health.onHttpStreamWorked();
    if (path === undefined) return;
    counters.count(path);
    const onConnectResult = (isConnected: boolean): void => {
      health.onTrialSocketEnded();
      if (!isConnected) return this.avoidSockets(log);
      trial.close();
      // The trial socket worked, so reopen the HTTP streams to move them to WebSockets.
      for (const [stream, kind] of [...this.#streams]) if (kind === "body") stream.reopen();
    };
    const trial = openSocketTransport(this.#url + path, caller, () => undefined, onConnectResult);
  }
}
