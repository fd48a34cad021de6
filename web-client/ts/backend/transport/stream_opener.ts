/**
 * Opens the streams to one deployment, each over a WebSocket or an HTTP response body. Their outcomes reveal whether
 * WebSockets are blocked, so this module reports them to `SocketHealth`, and opens a trial socket when `SocketHealth`
 * requests one.
 */
import type { Log } from "../../rules/log/log.js";
import type { Bytes } from "../../rules/util/bytes.js";
import type { ProofSource } from "./agent_proof.js";
import { carryByBody } from "./body.js";
import type { CallerIdentity, CredentialSource } from "./credential.js";
import type { HttpSender } from "./http_sender.js";
import type { NetworkWatch } from "./network_watch.js";
import { carryBySocket } from "./socket.js";
import type { SocketHealth } from "./socket_health.js";
import type { Counters } from "./statistics.js";
import { type Carry, Stream } from "./stream.js";

/** The components of a connection that its streams depend on. */
export interface ConnectionParts {
  readonly credential: CredentialSource;
  readonly sender: HttpSender;
  readonly counters: Counters;
  readonly network: NetworkWatch;
  readonly health: SocketHealth;
}

type CarrierKind = "socket" | "body";

export class StreamOpener {
  readonly #url: string;
  readonly #parts: ConnectionParts;
  readonly #streams = new Map<Stream, CarrierKind>();

  constructor(url: string, parts: ConnectionParts) {
    this.#url = url;
    this.#parts = parts;
  }

  /** Opens a stream over a WebSocket. `takeEarly` supplies a socket that is already connecting, if there is one. */
  overSocket(path: string, proofs: ProofSource | undefined, takeEarly: () => WebSocket | undefined): Stream {
    const { health } = this.#parts;
    const onVerdict = (gotThrough: boolean) => (gotThrough ? health.dropSuspicion() : health.socketFailed(path));
    return this.#open("socket", path, proofs, (caller, sink) =>
      carryBySocket(this.#url + path, caller, sink, onVerdict, takeEarly()),
    );
  }

  overBody(path: string, body: Bytes, proofs: ProofSource | undefined, log: Log): Stream {
    const { health, sender } = this.#parts;
    return this.#open("body", path, proofs, (caller, sink) =>
      carryByBody(path, body, { ...caller, http: sender }, (arrival) => {
        if ("message" in arrival) this.#startTrialIfDue(caller, log);
        else health.dropSuspicion();
        sink(arrival);
      }),
    );
  }

  /** Calls `Stream.check` on every open stream. */
  checkAll(): void {
    for (const [stream] of [...this.#streams]) stream.check();
  }

  avoidSockets(log: Log): void {
    log.info("WebSockets are blocked, falling back to HTTP");
    this.#parts.health.block(Date.now());
  }

  #open(kind: CarrierKind, path: string, proofs: ProofSource | undefined, carry: Carry): Stream {
    const { credential, counters, network } = this.#parts;
    const counted: Carry = (caller, sink) => {
      counters.count(path);
      return carry(caller, sink);
    };
    const stream: Stream = new Stream(credential, proofs, counted, () => {
      this.#streams.delete(stream);
      stopListening();
    });
    const stopListening = network.listen(() => stream.check());
    this.#streams.set(stream, kind);
    return stream;
  }

  #startTrialIfDue(caller: CallerIdentity, log: Log): void {
    const { health, counters } = this.#parts;
    const path = health.bodyWorked();
    if (path === undefined) return;
    counters.count(path);
    const onVerdict = (gotThrough: boolean): void => {
      health.trialEnded();
      if (!gotThrough) return this.avoidSockets(log);
      trial.close();
      // The trial socket worked, so reopen the HTTP streams to move them to WebSockets.
      for (const [stream, kind] of [...this.#streams]) if (kind === "body") stream.reopen();
    };
    const trial = carryBySocket(this.#url + path, caller, () => undefined, onVerdict);
  }
}
