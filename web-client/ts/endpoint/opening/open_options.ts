/**
 * The options of `Endpoint.open`, and a check of their names, because JavaScript silently ignores a misspelt option.
 */
import type { Logger } from "../../rules/log/logger.js";
import type { AgentAddress, Invitation, Ed25519Jwk, OpeningProgress, UserAddress } from "../../rules/types.js";
import { type OptionNames, createOptionCheck } from "../../rules/util/options.js";
import type { Backend } from "../../backend/backend.js";
import type { WasmSource } from "../../wasm/source.js";
import type { Credential } from "../../backend/transport/credential.js";
import type { HttpOptions } from "../../backend/transport/http_options.js";

/** Selects an endpoint's deployment, by `url` or by a connected `backend`. */
export type DeploymentOptions =
  | (HttpOptions & {
      /**
       * The deployment's address, such as `https://conclave.example`. In a page it may be relative, such as
       * `/conclave`.
       */
      readonly url: string | URL;
      /**
       * A bearer token, or a function that returns one, if the deployment requires authentication. The function is
       * called before the first request, and again when the token is rejected. On a user's device, it is called before
       * every request. If it throws or returns no token, the request fails with `credential-failed`. Return `null` if
       * nobody is signed in.
       */
      readonly credential?: Credential;
      readonly backend?: never;
    })
  | {
      /** A connected backend. The endpoint shares its address, credential and statistics. */
      readonly backend: Backend;
      readonly url?: never;
      readonly credential?: never;
      readonly credentials?: never;
      readonly headers?: never;
      readonly fetch?: never;
    };

/**
 * The equivalent of `OpenOptions` for the files in this folder, which are in a lower layer than `Endpoint` and cannot
 * import it. `Opened` stands in for `Endpoint`.
 */
export type OpeningOptions<Opened = never> = DeploymentOptions &
  SetupOptions & { readonly onReadable?: (endpoint: Opened) => void };

/** Options that select which agent to open, where it is stored and how it runs. */
export interface SetupOptions extends InvitationOptions {
  /**
   * The agent's name. It is registered on first use, and belongs to this store's key from then on.
   *
   * Omit it in an app with a login. The agent is then a device of the logged-in user, and the Registry assigns its
   * name.
   *
   * Without a name, `open` fails with `unauthenticated` if the deployment rejects the caller, and with `no-user` if it
   * accepts the caller but the caller is not a user. If a different user logs in, the endpoint closes at its next
   * request. Its stored posts are sent when the original user opens the app again.
   */
  readonly name?: string;
  /**
   * The user that the app expects to be logged in. Cannot be combined with `name`. With this option, a login as anyone
   * else is rejected, and an existing device can be opened offline, unless the user is known to be signed out.
   */
  readonly user?: UserAddress | undefined;
  /**
   * Ends the app's own session, as the last step of `signOut`. It must reject if that fails, and must not navigate.
   *
   * Until it has succeeded, the user stays signed out in this browser although their session is valid, and each attempt
   * to open their device calls it again. Without this option, a reload before your logout has succeeded signs them in.
   */
  readonly logOut?: (() => unknown) | undefined;
  /**
   * Opens a read-only snapshot of an existing store, for example of a user who is suspended. Requires `user` or `name`.
   * A store that was sealed at sign-out opens only in a page where its user is logged in, and otherwise fails with
   * `sealed`. **For any other store the login is not checked,** so offer this only where everyone who uses the browser
   * is allowed to read that user's history. The endpoint closes if its user signs out.
   *
   * Conversations and cached files can be read, and `export` produces a bare history (one without a signed ending). The
   * endpoint stays offline, signs nothing and never modifies the store. Calls that would do so fail with
   * `permission-denied`, and lookups fail with `network-unavailable`. The whole store, except its files, is copied into
   * memory. Opening fails with `not-found` if the store does not exist.
   */
  readonly readOnly?: boolean;
  /**
   * How to treat the devices that a user adds later. With `"ask"`, views omit such a device until you call
   * `acceptDevice` from `@conclave/client/app`. The default is `"accept"`.
   *
   * The devices that this store finds the first time it looks up a user are always trusted, regardless of when they
   * were registered.
   */
  readonly newDevices?: "accept" | "ask";
  /**
   * The expected key of the Registry, as an object, JSON text, a fingerprint or a thumbprint URI
   * (`urn:ietf:params:oauth:jwk-thumbprint:sha-256:…`). Any other key is rejected. By default, the first key seen is
   * pinned. After a key rotation, keep passing the Registry's original key.
   */
  readonly registryKey?: string | Ed25519Jwk;
  /**
   * Allows an existing agent to use a `url` at which it has never been opened. The store then remembers the address.
   * Pass this only if you know that the address belongs to the deployment, because any server can claim to be the
   * deployment and could then make calls in the agent's name.
   */
  readonly confirmAddress?: boolean;
  /**
   * Verifies every stored signature at startup, following the conversation specification to the letter. This takes up
   * to two seconds per 1,000 posts. By default, a MAC under the agent's key proves instead that the older records are
   * unchanged since they were verified.
   *
   * The option applies whenever this tab starts the engine, and has no effect while another tab runs it. It is not
   * available in an `AgentObject`.
   */
  readonly verifyAll?: boolean;
  /** The one-time token for this name, or the deployment's shared admission token, if the operator requires one. */
  readonly admissionToken?: string;
  /**
   * The path of the store's file, in Node, Bun and Deno. `~` stands for the home folder. By default, the file is in the
   * user's state folder. Never open a copy of it.
   *
   * With `":memory:"`, no file is written. The agent's key is then lost when the process exits, but its name stays
   * taken.
   *
   * The file is readable only by the operating system user who owns it, and a file owned by another user is rejected. A
   * store keeps further files next to this one, so mount the whole folder when running in a container.
   */
  readonly store?: string | URL;
  /**
   * The store's name in IndexedDB, in the state folder or in memory. By default, the store is selected by the
   * deployment and the agent's name or user.
   */
  readonly storageName?: string;
  /**
   * Whether the tabs, workers or processes that open the same store share one endpoint. The default is `true`. With
   * `false`, opening a store that is open elsewhere fails with `store-locked`.
   */
  readonly share?: boolean;
  /**
   * Where the endpoint runs. By default, a page starts a dedicated worker so that it stays responsive. The page runs
   * the endpoint itself if the worker cannot start, or if you pass `backend`, `fetch` or `share: false`.
   *
   * - `false`: in the calling page or worker.
   * - `"dedicated"`: in a worker for this endpoint. Opening fails if the worker cannot start.
   * - `"shared"`: in one worker for all pages of the origin. Falls back to `"dedicated"` where shared workers are
   *   unavailable, and in Safari, whose shared workers cannot store the agent's key.
   * - A function that starts your own worker, if your bundler or security policy requires one. The worker must import
   *   `@conclave/client/worker`. It is terminated when the endpoint closes or the page is suspended, and restarted when
   *   the page resumes.
   * - Your own worker, already running. It is never terminated, so while its page is frozen or in the back/forward
   *   cache, other tabs wait six seconds for the store, or longer if it stopped during a write. Prefer passing a
   *   function.
   */
  readonly worker?: false | "shared" | "dedicated" | Worker | SharedWorker | (() => Worker | SharedWorker);
  /**
   * Receives the log, including lines from the worker or other tab that runs the endpoint. Pass `console` to see every
   * level. By default, warnings and errors go to the console.
   */
  readonly logger?: Logger | undefined;
  /** Cancels opening. Has no effect once the endpoint is open. */
  readonly signal?: AbortSignal;
  /**
   * Called to report progress while the endpoint opens, which can take a while if every signature in a long history has
   * to be verified.
   */
  readonly onOpening?: (progress: OpeningProgress) => void;
  /**
   * The location of the wasm module, if your bundler does not keep `conclave_web_client_bg.wasm` next to this module.
   * Outside a browser, a string may be a file path.
   */
  readonly wasm?: WasmSource;
}

/**
 * The options of `Endpoint.open` that control whose posts the agent accepts, and when it wakes other agents.
 * @inline
 */
export interface InvitationOptions {
  /**
   * Which invitations are admitted automatically, without a call to `Endpoint.accept`.
   *
   * - `"all"`, the default: every invitation, as long as the strangers' quota has space. The conversation's members
   *   remain subject to the limits for strangers. Senders are not checked, so even a retired device is admitted. Views
   *   mark that device's posts, and `serve` skips them.
   * - `"none"`: every invitation from a stranger waits. Known agents need no invitation.
   * - A function: admits a conversation by returning `true`. If it returns anything else or throws, the conversation
   *   waits. It is called for every conversation that another agent starts, even a known agent, except for a direct
   *   conversation with someone you have accepted or listed in `known`. **Each member** of an admitted conversation is
   *   given the `quotaBytes.known` quota, so check them all. Admitting a conversation does not make anyone known.
   *   Whatever the function returns, an invitation waits if it comes from a retired or suspended device, or from any
   *   device when the Registry does not respond within 30 seconds.
   *
   * The function runs in the context that called `open`, for at most 8 invitations concurrently. It is called again for
   * waiting invitations when the store is reopened.
   *
   * Use the same value in all of an agent's tabs, because `"all"` applies whenever a tab with that value owns the
   * store.
   */
  readonly accept?: "all" | "none" | ((invitation: Invitation) => boolean | Promise<boolean>);
  /**
   * Agents and users to treat as known rather than as strangers, unless they are blocked. Agents are looked up in the
   * background, and need not be registered yet. A user becomes known when one of their devices first writes to this
   * agent, unless that device is retired or suspended.
   */
  readonly known?: readonly (AgentAddress | UserAddress)[];
  /**
   * How many bytes of the store other agents' posts may occupy. The defaults are 64 MiB for each `known` agent, 4 MiB
   * for each `stranger`, and 64 MiB for `allStrangers` combined.
   *
   * The `allStrangers` quota grows by an eighth of its configured value each day, and strangers' uncertified first
   * posts have a separate allowance of the same size. A known agent's quota also grows each day, and whenever you post
   * to that agent. A short post counts as about 9 KB if it comes from a stranger, or if `sleeps` is set.
   */
  readonly quotaBytes?: { readonly known?: number; readonly stranger?: number; readonly allStrangers?: number };
  /**
   * Whether this program shuts down when idle and is woken by a webhook. If set, it wakes other sleeping programs only
   * for new messages, because retransmissions would make them wake each other forever. The program must stay open until
   * `settled({ quietMs: 10_000 })` resolves, and must call `nudge` once a day.
   */
  readonly sleeps?: boolean;
}

const OPEN: OptionNames<OpeningOptions> = {
  name: true,
  user: true,
  logOut: true,
  readOnly: true,
  newDevices: true,
  url: true,
  backend: true,
  credential: true,
  credentials: true,
  headers: true,
  fetch: true,
  registryKey: true,
  confirmAddress: true,
  verifyAll: true,
  admissionToken: true,
  store: true,
  storageName: true,
  share: true,
  worker: true,
  logger: true,
  signal: true,
  onOpening: true,
  onReadable: true,
  wasm: true,
  accept: true,
  known: true,
  quotaBytes: true,
  sleeps: true,
};

/**
 * Throws if the options contain a name that `Endpoint.open` does not recognise. `transferIn` and the functions that
 * select a store use the same check, so that they accept the options of `open`.
 *
 * @internal
 */
export const checkOpenOptions = createOptionCheck<OpeningOptions>(OPEN);
