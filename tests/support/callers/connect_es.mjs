// Adapts connect-es to the `Caller` interface. The transport selects native gRPC over HTTP/2 or gRPC-Web.

/** @import { DescMethod, DescMethodStreaming, DescMethodUnary, Message } from "@bufbuild/protobuf" */
/** @import { Transport } from "@connectrpc/connect" */
/** @import { Handle, Listener, Options } from "./call.mjs" */
import { ConnectError } from "@connectrpc/connect";
import { fromBinary, toBinary } from "@bufbuild/protobuf";
import * as wire from "../wire.mjs";

export class ConnectCaller {
  /** @param {string} name @param {Transport} transport */
  constructor(name, transport) {
    this.name = name;
    this.transport = transport;
  }

  /** @param {string} path @param {Options} options @param {Listener} listener @returns {Handle} */
  begin(path, { timeoutMs, headers }, listener) {
    const method = wire.method(path);
    const requests = new RequestQueue();
    const controller = new AbortController();
    this.#runCall(method, controller.signal, timeoutMs, headers, requests, listener).then(
      () => listener.end({ code: 0, text: "", details: new Uint8Array() }),
      (cause) => {
        const error = ConnectError.from(cause);
        const details = error.metadata.get("grpc-status-details-bin") ?? "";
        listener.end({
          code: error.code,
          text: error.rawMessage,
          details: new Uint8Array(Buffer.from(details, "base64")),
        });
      },
    );
    return {
      send: (bytes) => requests.push(fromBinary(method.input, bytes)),
      halfClose: () => requests.close(),
      cancel: () => controller.abort(),
    };
  }

  /**
   * @param {DescMethod} method @param {AbortSignal} signal @param {number | undefined} timeoutMs
   * @param {HeadersInit | undefined} headers @param {RequestQueue} requests @param {Listener} listener
   */
  async #runCall(method, signal, timeoutMs, headers, requests, listener) {
    const response = await (method.methodKind === "unary"
      ? this.transport.unary(
          /** @type {DescMethodUnary} */ (method),
          signal,
          timeoutMs,
          headers,
          await requests.first(),
        )
      : this.transport.stream(/** @type {DescMethodStreaming} */ (method), signal, timeoutMs, headers, requests));
    listener.headers(Object.fromEntries(response.header));
    for await (const message of response.stream ? response.message : [response.message]) {
      listener.message(toBinary(method.output, message));
    }
  }
}

/** A closable queue of outgoing messages. */
class RequestQueue {
  /** @type {Message[]} */
  #waiting = [];
  #isClosed = false;
  #wake = () => {};

  /** @param {Message} message */
  push(message) {
    this.#waiting.push(message);
    this.#wake();
  }

  close() {
    this.#isClosed = true;
    this.#wake();
  }

  async first() {
    for await (const message of this) return message;
    throw new Error("a unary call needs a request");
  }

  async *[Symbol.asyncIterator]() {
    for (;;) {
      if (this.#waiting.length > 0) yield* this.#waiting.splice(0);
      else if (this.#isClosed) return;
      else
        await new Promise((resolve) => {
          this.#wake = () => resolve(undefined);
        });
    }
  }
}
