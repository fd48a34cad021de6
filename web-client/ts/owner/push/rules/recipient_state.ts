/**
 * Defines `RecipientState`, the agent's record of what the backend has, or might have, for its push *recipient* (its
 * target and subscribed topics). The record is needed because the backend's state cannot be queried and any call may
 * fail halfway. It is immutable: each event returns the next state, which takes effect once it has been persisted.
 */
import type { ErrorCode } from "../../../rules/errors.js";
import { DAY_MS } from "../../../rules/util/time.js";

/** The length of an HMAC key epoch (PUSH-230). */
const EPOCH_MS = 30 * DAY_MS;

/** The destination of pushes: a webhook or a browser's push subscription. Binary values are in base64url. */
export type PushTarget =
  | { readonly kind: "webhook"; readonly url: string; readonly signingKey?: string | undefined }
  | {
      readonly kind: "browser";
      /** The scope of the service worker that owns the subscription. */
      readonly scope: string;
      readonly url: string;
      readonly p256dh: string;
      readonly auth: string;
      readonly title: string;
      readonly navigate: string;
      /** Whether invitations from strangers also trigger a push. */
      readonly requests: boolean;
    };

/** The id and secrets that are randomly generated for a new push recipient (PUSH-201), in base64url. */
export interface RecipientKeys {
  readonly id: string;
  readonly secret: string;
  /** The default signing key, used for a webhook that does not specify its own. */
  readonly signingKey: string;
}

/** The registration state of the push recipient at the backend. */
type RegistrationPhase =
  | "absent"
  /** The target has changed, so the recipient needs a `Register` call, but keeps its topics. */
  | "retargeted"
  | "registered"
  /** The backend's recipient is out of date, and must be unregistered before anything else is done. */
  | "stale";

interface PersistentError {
  readonly code: ErrorCode;
  readonly message: string;
}

export const TARGET_GONE: PersistentError = {
  code: "target-gone",
  message: "the deployment dropped this push target: it was no longer valid, or was not renewed in time",
};

/** The persisted state of a push recipient, stored as JSON. */
interface RecipientRow extends RecipientKeys {
  /** The destination of pushes, or `undefined` while push is disabled. */
  readonly target?: PushTarget | undefined;
  readonly phase: RegistrationPhase;
  /**
   * A generation counter, incremented for each new recipient, HMAC key epoch and Router instance. Each increment causes
   * all subscriptions to be recreated.
   */
  readonly round: number;
  /** The epoch for which the HMAC keys were last sent, counted in periods of `EPOCH_MS`. */
  readonly epoch: number;
  /**
   * The instance id of the backend (the protocol's *Router*) at the last update. It changes when the backend is
   * restored from a backup.
   */
  readonly instance?: string | undefined;
  /**
   * The round (subscription generation) in which the backend's current recipient was created. The backend has the
   * topics that were subscribed to in this round or later.
   */
  readonly firstRound: number;
  /** The number of topics that the backend should have: those subscribed to since `firstRound`. */
  readonly count: number;
  /**
   * The topics of calls that got no response. The backend may or may not have these subscriptions, regardless of their
   * stored rows.
   */
  readonly unsure: readonly string[];
  /**
   * A persistent error, kept until the app enables push again. Every code except `target-gone` also stops further
   * updates (PUSH-262).
   */
  readonly problem?: PersistentError | undefined;
}

const allowsStrangers = (target: PushTarget | undefined): boolean =>
  target?.kind === "webhook" || target?.requests === true;

/**
 * The immutable state of a push recipient. Each transition returns the next state, or the same object if nothing needs
 * to be persisted.
 */
export class RecipientState {
  readonly #row: RecipientRow;

  constructor(row: RecipientRow) {
    this.#row = row;
  }

  static initial(keys: RecipientKeys): RecipientState {
    return new RecipientState({ ...keys, phase: "absent", round: 0, epoch: 0, firstRound: 0, count: 0, unsure: [] });
  }

  get row(): RecipientRow {
    return this.#row;
  }

  /** The target to keep up to date, or `undefined` if push is disabled or the deployment has rejected the target. */
  get activeTarget(): PushTarget | undefined {
    const { target, problem } = this.#row;
    return problem === undefined || problem.code === "target-gone" ? target : undefined;
  }

  /** Returns the state after the app enables pushes to `target`. */
  afterEnable(target: PushTarget): RecipientState {
    const { phase, problem, target: before } = this.#row;
    const isGone = problem?.code === "target-gone" && before?.url === target.url;
    const isSame = problem === undefined && JSON.stringify(before) === JSON.stringify(target);
    if (isSame || isGone) return this;
    // Resubscribe everything if strangers may no longer trigger pushes. The invitation topic may have been subscribed
    // to without its allowlist key, which lets anyone wake the browser.
    const round = this.#row.round + Number(allowsStrangers(before) && !allowsStrangers(target));
    // If push was disabled and the backend has not been told yet, `Unregister` must still be called before the new
    // target is registered (PUSH-266).
    return this.#with({ target, round, problem: undefined, phase: phase === "stale" ? phase : "retargeted" });
  }

  afterDisable(): RecipientState {
    return this.#row.target === undefined
      ? this
      : this.#with({ target: undefined, problem: undefined, phase: "stale" });
  }

  afterRegister(): RecipientState {
    return this.#with({ phase: "registered" });
  }

  afterUnregister(): RecipientState {
    const round = this.#row.round + 1;
    return this.#with({ phase: "absent", round, firstRound: round, count: 0, unsure: [] });
  }

  /**
   * Returns the state after the backend reports that it no longer knows the recipient. A webhook may work again, but a
   * browser's dead subscription never does: only a page or the service worker can replace it.
   */
  afterDroppedByBackend(): RecipientState {
    return this.afterUnregister().#with({ problem: this.#row.target?.kind === "browser" ? TARGET_GONE : undefined });
  }

  /** Returns the state after the deployment has permanently rejected a call. */
  afterRejection({ code, message }: PersistentError): RecipientState {
    return this.#with({ problem: { code, message } });
  }

  /**
   * Returns the state for the current time and Router instance. Causes all subscriptions to be recreated when the HMAC
   * key epoch changes, and after a restore from backup, when the Router may have lost track of which topics to watch.
   */
  withTimeAndInstance(nowMs: number, routerInstance: string | undefined): RecipientState {
    const before = this.#row;
    const epoch = Math.floor(nowMs / EPOCH_MS);
    const instance = routerInstance ?? before.instance;
    const isDue = epoch !== before.epoch || instance !== (before.instance ?? instance);
    if (!isDue && instance === before.instance) return this;
    return this.#with({ epoch, instance, round: before.round + Number(isDue) });
  }

  /**
   * Returns the state to persist before a call that adds or removes `topics`, in which they are marked as unconfirmed.
   */
  withUnconfirmedTopics(topics: ReadonlySet<string>): RecipientState {
    return topics.size === 0 ? this : this.#with({ unsure: [...this.#unconfirmedExcept(topics), ...topics] });
  }

  /** Returns the state after a call for `topics` has succeeded and changed the number of subscriptions by `growth`. */
  afterAcknowledgement(topics: ReadonlySet<string>, growth: number): RecipientState {
    if (topics.size === 0) return this;
    return this.#with({ unsure: this.#unconfirmedExcept(topics), count: this.#row.count + growth });
  }

  /**
   * Returns the state after the backend reports its number of topics. On a mismatch, the recipient is recreated from
   * scratch, because topics cannot be listed and a restored backend may still have the topic of an agent that has since
   * been blocked.
   */
  withTopicCount(topicCount: number): RecipientState {
    const { unsure, count } = this.#row;
    return unsure.length === 0 && topicCount !== count ? this.#with({ phase: "stale" }) : this;
  }

  #unconfirmedExcept(topics: ReadonlySet<string>): string[] {
    return this.#row.unsure.filter((topic) => !topics.has(topic));
  }

  #with(change: Partial<RecipientRow>): RecipientState {
    return new RecipientState({ ...this.#row, ...change });
  }
}
