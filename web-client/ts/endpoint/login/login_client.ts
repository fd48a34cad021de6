/**
 * Applies the state of the login to an endpoint's calls and events. While the user is signed out, the endpoint reports
 * itself as offline for that reason, and a browser rejects what the next person might do in the user's name.
 */
import { isServiceWorker } from "../../hosts/browser/environment.js";
import type { EventWatcher } from "../../owner/raw_events.js";
import { signedOutError } from "../../rules/errors.js";
import { readContext, withoutContext } from "../../rules/content/read.js";
import type { ConnectionEvent } from "../../rules/events.js";
import type { Content } from "../../rules/types.js";
import type { Operation } from "../../services/operations.js";
import { ClientDecorator, type EndpointClient } from "../../tabs/endpoint_client.js";
import type { LoginWatcher } from "./login_watcher.js";
import { typedTextOf } from "./rules/typed_text.js";

/** The operations that sign or decide something for the user. */
const USER_ACTIONS: readonly Operation[] = ["send", "sendOnce", "choose", "forget", "signHead", "removeFiles"];

function typedTextOfJson(contentJson: string): string | undefined {
  const content = JSON.parse(contentJson) as Content;
  return typedTextOf(withoutContext(content), readContext(content)?.replyTo !== undefined);
}

export class LoginClient extends ClientDecorator {
  override readonly closed: EndpointClient["closed"];
  readonly #login: LoginWatcher;
  readonly #watchers = new Set<EventWatcher>();
  /** The engine's latest report, which applies again once the user has signed in. */
  #reported: ConnectionEvent = { kind: "connection", state: "connecting", since: 0, detail: null, nextAttemptAt: null };
  /** The event that replaces the engine's reports while the user is signed out. */
  #signedOut: ConnectionEvent | undefined;

  constructor(client: EndpointClient, login: LoginWatcher) {
    super(client);
    this.#login = login;
    this.closed = client.closed.then((failure) => {
      // The engine stops with this code when its calls carry another user's login.
      if (failure?.code === "unauthenticated") login.dispatch({ kind: "rejected" });
      // A `storage` event may still be on its way from the tab that is sealing the store.
      if (failure?.code === "sealed") login.dispatch({ kind: "note" });
      login.stop();
      return login.state === "signed-out" ? signedOutError() : failure;
    });
    login.onChange(() => this.#onLoginChange());
    // A service worker cannot read the note that tells one session from another.
    if (isServiceWorker()) return;
    login.onVerdict = () => this.#judgeHeldPosts();
    this.#judgeHeldPosts();
  }

  override readonly call: EndpointClient["call"] = (operation, args, signal) => {
    if (!this.#login.guardsActions || !USER_ACTIONS.includes(operation))
      return this.inner.call(operation, args, signal);
    const typedText = operation === "send" ? typedTextOfJson(args[1] as string) : undefined;
    return this.#login.guard(() => this.inner.call(operation, args, signal), typedText, signal);
  };

  override readonly watch: EndpointClient["watch"] = (watcher, logLevels) => {
    this.#watchers.add(watcher);
    const stop = this.inner.watch((events) => {
      for (const event of events) {
        if (event.kind !== "connection") continue;
        this.#reported = event;
        if (event.state === "online") this.#login.dispatch({ kind: "online" });
        else if (event.reason === "network") this.#login.dispatch({ kind: "offline" });
      }
      if (this.#signedOut === undefined) return watcher(events);
      const others = events.filter(({ kind }) => kind !== "connection");
      watcher(events.some(({ kind }) => kind === "begin") ? [...others, this.#signedOut] : others);
    }, logLevels);
    return () => {
      this.#watchers.delete(watcher);
      stop();
    };
  };

  #judgeHeldPosts(): void {
    const { verdict } = this.#login;
    // Expected: the call fails if the engine has stopped. The posts stay held until the next check.
    if (verdict !== undefined) this.inner.call("judgeHeld", [verdict]).catch(() => undefined);
  }

  #onLoginChange(): void {
    const { isSignedOut } = this.#login;
    if (isSignedOut === (this.#signedOut !== undefined)) return;
    const detail = "unauthenticated: the user is signed out";
    this.#signedOut = isSignedOut
      ? { kind: "connection", state: "offline", since: Date.now(), detail, nextAttemptAt: null, reason: "signed-out" }
      : undefined;
    for (const watcher of this.#watchers) watcher([this.#signedOut ?? this.#reported]);
    // The engine may run in another tab or a worker, whose WebSocket still has the login that has just ended.
    // Expected: the call fails if the engine has stopped, and then it has no socket either.
    if (isSignedOut) this.inner.call("doubtLogin", []).catch(() => undefined);
    else this.inner.call("wake", []).catch(this.log.failureHandler("waking the endpoint"));
  }
}
