/** Everything that an app can pass to `Endpoint.open`. JavaScript ignores a misspelt option in silence, so this also checks their names. */
import type { Logger } from "../../rules/log/logger.js";
import type { AgentAddress, Invitation, Ed25519Jwk, OpeningProgress, UserAddress } from "../../rules/types.js";
import { type OptionNames, optionCheck } from "../../rules/util/options.js";
import type { Backend } from "../../backend/backend.js";
import type { WasmSource } from "../../wasm/source.js";
import type { Credential } from "../../backend/transport/credential.js";
import type { HttpOptions } from "../../backend/transport/http_options.js";

/** Selects an endpoint's deployment, by `url` or by a connected `backend`. */
export type DeploymentOptions =
  | (HttpOptions & {
      /** The deployment's address, such as `https://conclave.example`. In a page it may be relative, such as `/conclave`. */
      readonly url: string | URL;
      /**
       * A bearer token, or a function that returns one, if the deployment requires authentication. The function is
       * called before the first call, and again when the token is rejected. A user's device calls it before every call. If it throws or
       * returns no token, the call fails with `credential-failed`.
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

/** `OpenOptions` for the files in this folder, which lie below the class `Endpoint` and so cannot name it. `Opened` stands for it. */
export type OpeningOptions<Opened = never> = DeploymentOptions &
  SetupOptions & { readonly onReadable?: (endpoint: Opened) => void };

/** Which agent is opened, where it is stored, and how it runs. */
export interface SetupOptions extends InvitationOptions {
  /**
   * The agent's name. It is registered at first use and belongs to this store's key from then on.
   *
   * Leave it out in an app with a login. The agent is then a device of the user who is logged in, and the Registry names it.
   *
   * Without a name, `open` fails with `unauthenticated` if the caller is refused, and with `no-user` if it is admitted but is no user. If
   * another user logs in, the endpoint ends at its next call. Its stored posts are sent when the first user opens the app again.
   */
  readonly name?: string;
  /** Without `name`: the user whom the app expects. Another login is refused, and a device that exists also opens offline. */
  readonly user?: UserAddress | undefined;
  /**
   * Opens a snapshot of an existing store, for a person who has signed out, or whose device is retired or suspended. Pass `user` or
   * `name`. **No login is checked,** so offer it only where everybody who uses this browser may read that user's history.
   *
   * Conversations and kept files can be read, and `export` writes a bare history. The endpoint is offline,
   * signs nothing and leaves the store unchanged: such calls fail with `permission-denied`, and lookups with `network-unavailable`.
   * The whole store is copied into memory, without its files. Opening fails with `not-found` if there is no store.
   */
  readonly readOnly?: boolean;
  /**
   * With `"ask"`, views leave out a user's later devices until `acceptDevice` of `@conclave/client/app` is
   * called. The default is `"accept"`.
   *
   * The first devices that this store finds for a user are always trusted, whenever they were registered.
   */
  readonly newDevices?: "accept" | "ask";
  /**
   * The Registry's expected key, as an object or as JSON text, or its fingerprint, or its thumbprint URI
   * (`urn:ietf:params:oauth:jwk-thumbprint:sha-256:…`). Any other key is rejected. By default, the first key seen is pinned.
   * This stays the Registry's first key after a rotation.
   */
  readonly registryKey?: string | Ed25519Jwk;
  /**
   * Lets an existing agent use `url` although it was never opened there. The store then remembers the address. Pass it only if you
   * know that the address is the deployment's: any server can claim to be, and could then make calls in the agent's name.
   */
  readonly confirmAddress?: boolean;
  /**
   * Verifies every stored signature at this start, as the conversation specification words it. That takes up to two seconds for 1,000
   * posts. By default, a MAC under the agent's key proves that the older records are unchanged since they were verified.
   *
   * It applies whenever this tab starts the engine, and not while another tab runs it. An `AgentObject` has no such option.
   */
  readonly verifyAll?: boolean;
  /** The one-time token for this name, or the deployment's shared admission token, if the operator requires one. */
  readonly admissionToken?: string;
  /**
   * In Node, Bun and Deno: the store's file. `~` is the home folder. By default the file is in the user's state folder. Never
   * use a copy of it.
   *
   * With `":memory:"` no file is written. The key then ends with the process, and its name stays taken.
   *
   * Only its owner can read the file, and a file that another user owns is refused. A store has more files beside it, so in a
   * container, mount the whole folder.
   */
  readonly store?: string | URL;
  /** The store's name, in IndexedDB, in the state folder or in memory. By default, the deployment and the agent's name or user select the store. */
  readonly storageName?: string;
  /**
   * Whether the tabs, workers or processes that open the same store share one endpoint. The default is `true`. With
   * `false`, opening a store that is open elsewhere fails with `store-locked`.
   */
  readonly share?: boolean;
  /**
   * Where the endpoint runs. By default a page starts a dedicated worker, to stay responsive. It runs the endpoint itself if
   * the worker cannot start, or if you pass `backend`, `fetch` or `share: false`.
   *
   * - `false`: in the calling page or worker.
   * - `"dedicated"`: a worker for this endpoint. Opening fails if it cannot start.
   * - `"shared"`: one worker for all pages of the origin. Falls back to `"dedicated"` without shared workers, and in
   *   Safari, whose shared workers cannot store the agent's key.
   * - A function that starts your own worker, if your bundler or security policy needs that. The worker must import
   *   `@conclave/client/worker`. It is terminated when the endpoint closes or the page is suspended, and started again on resuming.
   * - Such a worker that already runs. It is never terminated, so it keeps the store from other tabs while its page is frozen or in
   *   the back/forward cache. Prefer the function.
   */
  readonly worker?: false | "shared" | "dedicated" | Worker | SharedWorker | (() => Worker | SharedWorker);
  /**
   * Gets the log, also the lines of the worker or the other tab that runs the endpoint. Pass `console` to see every level. By default,
   * warnings and errors go to the console.
   */
  readonly logger?: Logger | undefined;
  /** Cancels opening. Has no effect once the endpoint is open. */
  readonly signal?: AbortSignal;
  /** Called with the progress of opening, which takes a while if every signature of a long history is verified. */
  readonly onOpening?: (progress: OpeningProgress) => void;
  /**
   * Where the wasm module is, when the bundler does not keep `conclave_web_client_bg.wasm` beside this module. Outside a
   * browser, a string may be a path.
   */
  readonly wasm?: WasmSource;
}

/**
 * The options of `Endpoint.open` that decide whose posts are read, and whom the agent wakes.
 * @inline
 */
export interface InvitationOptions {
  /**
   * Which invitations are admitted without a call of `Endpoint.accept`.
   *
   * - `"all"`, the default: every invitation, while strangers have room in the store. Its members keep a stranger's limits.
   *   It checks nobody, so it also admits a retired device. Views mark that device's posts, and `serve` skips them.
   * - `"none"`: every stranger's invitation waits. A known agent needs none.
   * - A function: admits a conversation by returning `true`. Otherwise, or if it throws, the conversation waits. It is asked about every
   *   conversation that another agent begins, also a known one, except a direct one that you have accepted or named in `known`.
   *   **Each member** of an admitted conversation gets the quota `quotaBytes.known`, so check them all. Nobody becomes known by it.
   *   The invitation of a retired or suspended device waits, whatever the function returns. So does any device's, if the Registry does
   *   not answer for 30 seconds.
   *
   * The function runs where `open` was called, for at most 8 invitations at once. It is asked again about waiting invitations when the
   * store is reopened.
   *
   * Give all tabs of one agent the same value: `"all"` applies whenever a tab with that value owns the store.
   */
  readonly accept?: "all" | "none" | ((invitation: Invitation) => boolean | Promise<boolean>);
  /**
   * Agents and users that become known, unless they are blocked. An agent is looked up in the background, and may register later.
   * A user becomes known when one of her devices first writes to this agent, unless that device is retired or suspended.
   */
  readonly known?: readonly (AgentAddress | UserAddress)[];
  /**
   * The bytes of the store that other agents' posts may take. The defaults are 64 MiB for each `known` agent, 4 MiB for each
   * `stranger`, and 64 MiB for `allStrangers` together. The last grows by an eighth of its value each day. Strangers' first posts
   * that are not finished may take as much again. A known agent's quota also grows each day, and with your own posts to it.
   * A short post counts as about 9 KB if it is a stranger's, or if this program `sleeps`.
   */
  readonly quotaBytes?: { readonly known?: number; readonly stranger?: number; readonly allStrangers?: number };
  /**
   * Set this in a program that closes when it is idle, and that a webhook wakes. It then wakes other such programs only with
   * new messages, because resends would make them wake each other for ever. It must stay open until
   * `settled({ quietMs: 10_000 })` resolves, and call `nudge` once a day.
   */
  readonly sleeps?: boolean;
}

const OPEN: OptionNames<OpeningOptions> = {
  name: true,
  user: true,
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
 * Refuses an unknown option. `arrive` and the functions that select a store use it too, so that they can be given the options of `open`.
 *
 * @internal
 */
export const checkOpenOptions = optionCheck<OpeningOptions>(OPEN);
