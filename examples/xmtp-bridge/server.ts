// Serves the translated calls as native gRPC over HTTP/2, and as gRPC-Web over HTTP/1.1. Start at `#serve`.
import { setMaxListeners } from "node:events";
import http from "node:http";
import http2 from "node:http2";
import { isIP, type Server, type Socket } from "node:net";
import type { EventEmitter, Writable } from "node:stream";
import type { Backend } from "./backend.ts";
import { Code, Flag, frame, readFrames, Status } from "./grpc.ts";
import { type Caller, RETRY_TIMEOUT_MS } from "./grpc_web_client.ts";
import { type MemoryLease, MemoryBudget } from "./memory.ts";
import { countFields, decode, encode, type Message, lookUpMethod } from "./schema.ts";

/** The methods of one API. A unary method returns its response, unless that is empty. A streaming one calls `send`. */
export type Service = Record<
  string,
  (request: Message, backend: Backend, send: (response: Message) => Promise<void>) => Promise<Message>
>;

export interface Settings {
  /** The services, keyed by full name, such as `xmtp.mls.api.v1.MlsApi`. */
  readonly services: Record<string, Service>;
  readonly backendFor: (caller: Caller) => Backend;
  readonly memoryBytes: number;
  /** Whether the last entry of `X-Forwarded-For` is the caller's address. */
  readonly isBehindProxy: boolean;
}

type Request = http.IncomingMessage | http2.Http2ServerRequest;
type Response = http.ServerResponse | http2.Http2ServerResponse;

/** The timeout for a unary call, including its upload and download. A stream has this long to send its request. */
const CALL_MS_MAX = RETRY_TIMEOUT_MS + 20_000;
/** The maximum number of entries in a request. It is high because a bot subscribes to all its conversations at once. */
const ENTRIES_MAX = 100_000;
/** The memory charged for each connection or call, and for each entry in a request. */
const BASE_BYTES = 64 * 1024;
const ENTRY_BYTES = 512;

const LOOPBACK = /^(::1$|(::ffff:)?127\.)/;
const PROXY_HEADER = /^(x-forwarded-.*|forwarded|x-real-ip|via)$/;

/** Allows every origin. The page's origin is forwarded to the deployment, which decides whether to accept it. */
const CORS = {
  "access-control-allow-origin": "*",
  "access-control-allow-methods": "POST",
  "access-control-allow-headers": "*, authorization",
  "access-control-expose-headers": "grpc-status, grpc-message",
  "access-control-max-age": "7200",
};

/** The two servers of the bridge. They share one {@link MemoryBudget}. */
export class Servers {
  // Node counts unsent responses against `maxSessionMemory`, whose default of 10 MB is less than one full page.
  readonly grpc: Server = http2.createServer({ maxSessionMemory: 256, settings: { maxConcurrentStreams: 1_000 } });
  readonly web: Server = http.createServer();
  readonly #settings: Settings;
  readonly #memory: MemoryBudget;
  readonly #routes;

  constructor(settings: Settings) {
    this.#settings = settings;
    this.#memory = new MemoryBudget(settings.memoryBytes);
    this.#routes = new Map(
      Object.entries(settings.services).flatMap(([service, methods]) =>
        Object.entries(methods).map(([name, translate]) => {
          const path: string = `/${service}/${name}`;
          return [path, { ...lookUpMethod(path), translate }];
        }),
      ),
    );
    for (const server of [this.grpc, this.web]) {
      server.on("connection", (socket) => this.#admit(socket));
      server.on("request", (request, response) => void this.#serve(request, response));
    }
  }

  #admit(socket: Socket): void {
    // An idle stream sends nothing, so only TCP can notice that its caller has vanished.
    socket.setKeepAlive(true, 30_000);
    try {
      this.#memory.openLease(remoteAddress(socket), closeSignal(socket)).reserve(BASE_BYTES);
    } catch {
      // Expected: this connection would exceed the memory limit.
      socket.destroy();
    }
  }

  async #serve(request: Request, response: Response): Promise<void> {
    const signal = closeSignal(response);
    const deadline = setTimeout(() => response.destroy(), CALL_MS_MAX);
    signal.addEventListener("abort", () => clearTimeout(deadline));
    const isWeb = response instanceof http.ServerResponse;
    const protocol = isWeb ? "application/grpc-web" : "application/grpc";
    if (request.method === "OPTIONS") return void writeHead(response, 204, CORS).end();
    if (request.method !== "POST" || request.headers["content-type"]?.replace(/\+proto$/, "") !== protocol) {
      return void writeHead(response, 415, CORS).end(`This port serves only ${protocol}.\n`);
    }
    const headers = { "content-type": `${protocol}+proto`, ...(isWeb && CORS) };
    const route = this.#routes.get(request.url ?? "");
    if (route === undefined) {
      // Send the status in the headers, so that an SDK falls back instead of treating an unknown stream as open.
      const rejection = {
        ...headers,
        ...toTrailers(new Status(Code.unimplemented, "the bridge does not support this method")),
      };
      request.resume();
      if (isWeb) response.writeHead(200, rejection).end();
      else if (!response.stream.destroyed) response.stream.respond(rejection, { endStream: true });
      return;
    }
    // The SDK waits for a stream's headers, so send them even if there is no message yet.
    writeHead(response, 200, headers);
    if (isWeb) response.flushHeaders();

    let status = new Status(Code.ok, "");
    try {
      const caller = this.#identifyCaller(request, signal);
      const input = await readRequest(request, route.input, caller.lease);
      if (route.isStream) clearTimeout(deadline);
      const send = (message: Message) => write(response, encode(route.output, message));
      const output = await route.translate(input, this.#settings.backendFor(caller), send);
      const encoded = encode(route.output, output ?? {});
      caller.lease.reserve(encoded.length);
      await write(response, encoded);
    } catch (error) {
      if (signal.aborted) return;
      if (!(error instanceof Status)) console.error(`${request.url} failed:`, error);
      status = error instanceof Status ? error : new Status(Code.internal, "the bridge failed; see its log");
    }
    request.resume();
    if (!signal.aborted) finish(response, status);
  }

  #identifyCaller({ socket, headers, httpVersion }: Request, signal: AbortSignal): Caller {
    const forwarded = this.#settings.isBehindProxy ? forwardedAddress(`${headers["x-forwarded-for"]}`) : undefined;
    const address = forwarded ?? remoteAddress(socket);
    const lease = this.#memory.openLease(address, signal);
    lease.reserve(BASE_BYTES);
    const passedOn: Record<string, string> = headers.origin === undefined ? {} : { origin: headers.origin };
    // A bare `proxy_pass` in nginx adds no headers, so only its use of HTTP/1.0 gives it away.
    const isProxied = httpVersion === "1.0" || Object.keys(headers).some((name) => PROXY_HEADER.test(name));
    // A deployment that is not open serves only local callers, and rejects any call with this header.
    if (isProxied || !LOOPBACK.test(address)) passedOn["x-forwarded-for"] = address;
    return { headers: passedOn, lease, signal };
  }
}

/** Returns the last address in an `X-Forwarded-For` header, without the port that some proxies add. */
function forwardedAddress(list: string): string | undefined {
  const last = list.split(",").at(-1)?.trim() ?? "";
  return [last, last.replace(/:\d+$/, "").replace(/^\[(.*)\]$/, "$1")].find((text) => isIP(text));
}

/** A socket that has already closed has no address. */
const remoteAddress = (socket: Socket) => socket.remoteAddress ?? "0.0.0.0";

function closeSignal(source: EventEmitter): AbortSignal {
  const closed = new AbortController();
  source.once("close", () => closed.abort());
  // Each of a call's requests to the deployment adds a listener.
  setMaxListeners(0, closed.signal);
  return closed.signal;
}

async function readRequest(request: Request, type: Parameters<typeof decode>[0], lease: MemoryLease): Promise<Message> {
  const chunks = request.iterator({ destroyOnReturn: false });
  try {
    for await (const { flag, body } of readFrames(chunks, (bytes) => lease.reserve(bytes))) {
      if (flag !== Flag.message) throw new Status(Code.unimplemented, "the bridge does not support compression");
      const entries = countFields(body);
      if (entries > ENTRIES_MAX) throw new Status(Code.outOfRange, `the request exceeds ${ENTRIES_MAX} entries`);
      lease.reserve(entries * ENTRY_BYTES);
      return decode(type, body);
    }
  } catch (error) {
    if (error instanceof Status) throw error;
  }
  throw new Status(Code.invalidArgument, `the request is not a complete ${type.name} message`);
}

/** Both kinds of response have `writeHead`, but TypeScript cannot call it on their union. */
const writeHead = (response: Response, status: number, headers: http.OutgoingHttpHeaders): Writable =>
  (response as http.ServerResponse).writeHead(status, headers);

/** Resolves once the message is flushed, so that a slow reader applies backpressure instead of filling a queue. */
const write = (response: Writable, message: Uint8Array) =>
  new Promise<void>((resolve) => {
    if (response.writableEnded) resolve();
    else response.write(frame(Flag.message, message), () => resolve());
  });

const toTrailers = ({ code, message }: Status) => ({
  "grpc-status": `${code}`,
  "grpc-message": encodeURIComponent(message),
});

function finish(response: Response, status: Status): void {
  const trailers = toTrailers(status);
  if (response instanceof http.ServerResponse) {
    const lines = Object.entries(trailers).map(([name, value]) => `${name}:${value}\r\n`);
    response.end(frame(Flag.trailers, Buffer.from(lines.join(""))));
  } else {
    response.addTrailers(trailers);
    response.end();
  }
}
