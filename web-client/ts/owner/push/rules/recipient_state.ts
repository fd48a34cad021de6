/**
 * No call says what the backend knows of an agent's push *recipient*, and any call may fail halfway. So the agent stores what the backend
 * has or may have. `RecipientState` is that record. It is immutable: each event returns the next state, which counts once it is stored.
 */
import type { ErrorCode } from "../../../rules/errors.js";
import { DAY_MS } from "../../../rules/util/time.js";

/** The length of an epoch of the HMAC keys (PUSH-230). */
const EPOCH_MS = 30 * DAY_MS;

/** Where pushes go. Bytes are in base64url. */
export type Target =
  | { readonly kind: "webhook"; readonly url: string; readonly signingKey?: string | undefined }
  | {
      readonly kind: "browser";
      /** The scope of the service worker that has the subscription. */
      readonly scope: string;
      readonly url: string;
      readonly p256dh: string;
      readonly auth: string;
      readonly title: string;
      readonly navigate: string;
      /** Whether a stranger's invitation also causes a push. */
      readonly requests: boolean;
    };

/** What is drawn at random for a new recipient (PUSH-201), in base64url. */
export interface RecipientKeys {
  readonly id: string;
  readonly secret: string;
  /** For a webhook without a key of its own. */
  readonly signingKey: string;
}

/** What the backend has. */
type Phase =
  | "absent"
  /** It needs `Register`, but keeps its topics. */
  | "retargeted"
  | "registered"
  /** It must be unregistered first. */
  | "stale";

interface Problem {
  readonly code: ErrorCode;
  readonly message: string;
}

export const TARGET_GONE: Problem = {
  code: "target-gone",
  message: "the deployment has dropped this target: it was dead, or not renewed in time",
};

/** The stored row, as JSON. */
interface RecipientRow extends RecipientKeys {
  /** `undefined` while push is disabled. */
  readonly target?: Target | undefined;
  readonly phase: Phase;
  /** A generation counter. It rises with each new recipient, epoch of the keys and Router instance, and all subscriptions are made again. */
  readonly round: number;
  /** The number of the period of `EPOCH_MS` for which the HMAC keys were last sent. */
  readonly epoch: number;
  /** The id of the backend (the protocol's *Router*) at the last update. It changes when the backend is restored from a backup. */
  readonly instance?: string | undefined;
  /** The first round of the backend's recipient. The backend has the topics that were subscribed to since then. */
  readonly firstRound: number;
  /** The number of those topics. */
  readonly count: number;
  /** The topics of the calls that had no answer. Whatever their rows say, the backend may have them or not. */
  readonly unsure: readonly string[];
  /** Lasts until the app enables push again. Each code but `target-gone` also stops the updates (PUSH-262). */
  readonly problem?: Problem | undefined;
}

const allowsAnybody = (target: Target | undefined): boolean => target?.kind === "webhook" || target?.requests === true;

/** An event that needs no write returns the same object. */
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

  /** The target to keep up to date. There is none while push is disabled, or after the deployment has refused it. */
  get activeTarget(): Target | undefined {
    const { target, problem } = this.#row;
    return problem === undefined || problem.code === "target-gone" ? target : undefined;
  }

  /** The app wants pushes to go to `target`. */
  enabled(target: Target): RecipientState {
    const { phase, problem, target: before } = this.#row;
    const isGone = problem?.code === "target-gone" && before?.url === target.url;
    const isSame = problem === undefined && JSON.stringify(before) === JSON.stringify(target);
    if (isSame || isGone) return this;
    // The invitation topic may have been subscribed to without the key of its allowlist, so that anybody could wake the browser.
    const round = this.#row.round + Number(allowsAnybody(before) && !allowsAnybody(target));
    // After disabling, `Unregister` comes first (PUSH-266).
    return this.#with({ target, round, problem: undefined, phase: phase === "stale" ? phase : "retargeted" });
  }

  disabled(): RecipientState {
    return this.#row.target === undefined
      ? this
      : this.#with({ target: undefined, problem: undefined, phase: "stale" });
  }

  registered(): RecipientState {
    return this.#with({ phase: "registered" });
  }

  unregistered(): RecipientState {
    const round = this.#row.round + 1;
    return this.#with({ phase: "absent", round, firstRound: round, count: 0, unsure: [] });
  }

  /**
   * The backend no longer knows the recipient. A webhook may work again, but a browser's dead subscription never does: only a page or
   * the service worker can replace it.
   */
  dropped(): RecipientState {
    return this.unregistered().#with({ problem: this.#row.target?.kind === "browser" ? TARGET_GONE : undefined });
  }

  /** The deployment has refused a call for good. */
  refused({ code, message }: Problem): RecipientState {
    return this.#with({ problem: { code, message } });
  }

  /** Begins a round in a new epoch, and after a restore: the Router may have forgotten which topics to watch. */
  observed(nowMs: number, routerInstance: string | undefined): RecipientState {
    const before = this.#row;
    const epoch = Math.floor(nowMs / EPOCH_MS);
    const instance = routerInstance ?? before.instance;
    const isDue = epoch !== before.epoch || instance !== (before.instance ?? instance);
    if (!isDue && instance === before.instance) return this;
    return this.#with({ epoch, instance, round: before.round + Number(isDue) });
  }

  /** A call is about to add or remove these topics. */
  sending(topics: ReadonlySet<string>): RecipientState {
    return topics.size === 0 ? this : this.#with({ unsure: [...this.#unsureWithout(topics), ...topics] });
  }

  /** That call has succeeded, and has changed the number of subscriptions by `growth`. */
  acknowledged(topics: ReadonlySet<string>, growth: number): RecipientState {
    if (topics.size === 0) return this;
    return this.#with({ unsure: this.#unsureWithout(topics), count: this.#row.count + growth });
  }

  /**
   * The backend has said how many topics it has. If that is wrong, the recipient starts anew: a restored backend may have the topic of
   * an agent that is blocked by now, and no call lists the topics.
   */
  counted(topicCount: number): RecipientState {
    const { unsure, count } = this.#row;
    return unsure.length === 0 && topicCount !== count ? this.#with({ phase: "stale" }) : this;
  }

  #unsureWithout(topics: ReadonlySet<string>): string[] {
    return this.#row.unsure.filter((topic) => !topics.has(topic));
  }

  #with(change: Partial<RecipientRow>): RecipientState {
    return new RecipientState({ ...this.#row, ...change });
  }
}
