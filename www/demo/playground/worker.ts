/**
 * Runs the playground's endpoints behind a simulated network link that the page can slow down or cut. The simulation is
 * transparent to the endpoints, which see only delayed messages and failed connections.
 */
import "@conclave/client/worker";

export interface NetworkConditions {
  readonly isCut: boolean;
  readonly isSlow: boolean;
}

/** The message delays on a slow link. Sockets use them in rotation, so that the members respond one after another. */
const DELAYS_MS = [150, 300, 450, 600];

let link: NetworkConditions = { isCut: false, isSlow: false };
let cutting = new AbortController();
let socketsOpened = 0;

addEventListener("message", ({ data }: MessageEvent<{ link?: NetworkConditions }>) => {
  link = data.link ?? link;
  if (link.isCut) cutting.abort(new TypeError("the link to the server is cut"));
  else if (cutting.signal.aborted) cutting = new AbortController();
});

const realFetch = fetch;
globalThis.fetch = (input, init) =>
  realFetch(input, { ...init, signal: AbortSignal.any([cutting.signal, init?.signal ?? cutting.signal]) });

globalThis.WebSocket = class extends WebSocket {
  readonly #delayMs = DELAYS_MS[socketsOpened++ % DELAYS_MS.length];
  #delivered: Promise<unknown> = Promise.resolve();

  constructor(url: string | URL, protocols?: string | string[]) {
    const { signal } = cutting;
    signal.throwIfAborted();
    super(url, protocols);
    const cut = (): void => {
      this.close();
      // Dispatch `close` immediately, because an unreachable server would not complete the closing handshake.
      this.dispatchEvent(new CloseEvent("close", { code: 1006 }));
    };
    signal.addEventListener("abort", cut);
    this.addEventListener("message", (event) =>
      this.#delay(event, new MessageEvent("message", { data: event.data }), signal),
    );
    this.addEventListener("close", (event) => {
      signal.removeEventListener("abort", cut);
      this.#delay(event, new CloseEvent("close", event), signal);
    });
  }

  /**
   * Intercepts a network event and dispatches `copy` in its place after the link's delay. Events stay in order even if
   * the link speed changes.
   */
  #delay(event: Event, copy: Event, cut: AbortSignal): void {
    if (!event.isTrusted) return;
    event.stopImmediatePropagation();
    const due = link.isSlow && new Promise((resolve) => setTimeout(resolve, this.#delayMs));
    this.#delivered = Promise.all([this.#delivered, due]).then(() => cut.aborted || this.dispatchEvent(copy));
  }
};
