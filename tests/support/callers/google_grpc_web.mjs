// Adapts Google's grpc-web to the `Caller` interface. It uses text mode, the only mode in which the library supports
// streaming. Each call has one request message, and starts when that message is sent.

/** @import { Handle, Listener, Options } from "./call.mjs" */
import grpcWeb from "grpc-web";
import { XmlHttpRequest } from "./xml_http_request.mjs";
import * as wire from "../wire.mjs";

Object.assign(globalThis, { XMLHttpRequest: XmlHttpRequest });

/** @param {Uint8Array} bytes */
const asIs = (bytes) => bytes;
const SERVER_STREAMING = "server_streaming";
const UNARY = "unary";

export class GoogleCaller {
  name = "Google's grpc-web";
  #client = new grpcWeb.GrpcWebClientBase({ format: "text" });
  #origin;

  /** @param {string} origin */
  constructor(origin) {
    this.#origin = origin;
  }

  /** @param {string} path @param {Options} options @param {Listener} listener @returns {Handle} */
  begin(path, { timeoutMs, headers }, listener) {
    const type = wire.method(path).methodKind === "unary" ? UNARY : SERVER_STREAMING;
    const descriptor = new grpcWeb.MethodDescriptor(path, type, Uint8Array, Uint8Array, asIs, asIs);
    const metadata = { ...headers };
    if (timeoutMs !== undefined) metadata.deadline = String(Date.now() + timeoutMs);
    /** @type {grpcWeb.ClientReadableStream<Uint8Array>} */
    let stream;
    /** @param {{ code: number, message?: string, details?: string, metadata?: grpcWeb.Metadata }} status */
    const end = ({ code, message, details, metadata: trailers }) => {
      const encoded = trailers?.["grpc-status-details-bin"] ?? "";
      listener.end({ code, text: message ?? details ?? "", details: new Uint8Array(Buffer.from(encoded, "base64")) });
    };
    return {
      send: (bytes) => {
        stream = this.#client.serverStreaming(this.#origin + path, bytes, metadata, descriptor);
        stream.on("metadata", (found) => listener.headers({ ...found }));
        stream.on("data", (message) => listener.message(new Uint8Array(message)));
        stream.on("error", end);
        stream.on("status", end);
      },
      halfClose: () => {},
      cancel: () => {
        stream.cancel();
        // The library emits no event for a call that its user cancels.
        listener.end({ code: grpcWeb.StatusCode.CANCELLED, text: "", details: new Uint8Array() });
      },
    };
  }
}
