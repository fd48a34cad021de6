/** Defines the actions that an agent can propose, and matches a proposal with one of them. */
import type { Proposal } from "../../../agents/rules/order_posts.js";
import { invalidOptionsError } from "../../../rules/errors.js";
import type { UserAddress } from "../../../rules/types.js";
import type { TermIssue } from "./wording.js";

/** An action's default timeout is short, because other orders may be waiting for their turn. */
const TIMEOUT_MS = { default: 10_000, longest: 300_000 };

/** The part of [Standard Schema](https://standardschema.dev) that validates. Zod, Valibot and ArkType implement it. */
export interface TermsSchema<Terms = unknown> {
  /** The properties that the standard defines. */
  readonly "~standard": {
    /** Validates a value, synchronously or not. */
    readonly validate: (value: unknown) => SchemaResult<Terms> | Promise<SchemaResult<Terms>>;
  };
}

/** The result of validating a value with a {@link TermsSchema}. */
export type SchemaResult<Terms> =
  | {
      /** The validated terms. */
      readonly value: Terms;
      /** Absent, because the value is valid. */
      readonly issues?: undefined;
    }
  | {
      /** What is wrong with the value. */
      readonly issues: readonly {
        /** The description of the problem. */
        readonly message: string;
        /** The keys that lead to the invalid value. */
        readonly path?:
          | readonly (
              | PropertyKey
              | {
                  /** The key of this step. */
                  readonly key: PropertyKey;
                }
            )[]
          | undefined;
      }[];
    };

/** Something that an agent does only after a user has approved its terms. */
export interface Action<Terms = unknown> {
  /**
   * The schema of the terms. Its output is posted as JSON and validated again before each attempt, so the schema must
   * accept its own output, and must not depend on anything that `run` changes.
   */
  readonly terms: TermsSchema<Terms>;
  /** States every term in one line of text. This is what the user approves, and what the receipt shows. */
  describe(terms: Terms): string;
  /**
   * Performs the action. **It must be idempotent,** because it is retried for an hour after a crash, a timeout or any
   * error other than an {@link ActionFailure}. A call that ignores its signal may still be running at that point.
   */
  run(terms: Terms, context: ActionContext): void | Promise<void>;
  /**
   * The timeout for one call of `run`, in milliseconds. Defaults to 10,000, and can be up to 300,000. Whatever a call
   * returns or throws after its timeout is ignored.
   */
  readonly timeoutMs?: number;
}

/** The second argument of an action's `run`. */
export interface ActionContext {
  /** The user who approved the terms. That is only consent, so check that this user is entitled to the action. */
  readonly user: UserAddress;
  /** Identifies the approval, and is the same in every attempt. */
  readonly key: string;
  /** Aborts at the action's timeout, or when the attempt ends. Pass it to `fetch`. */
  readonly signal: AbortSignal;
}

/** Thrown by an action's `run` if the action has not happened and retrying cannot help. The user sees the message. */
export class ActionFailure extends Error {}

export type ActionTable = Readonly<Record<string, Action>>;

/** An action, bound to valid terms. */
export interface ResolvedAction {
  readonly kind: "valid";
  readonly terms: unknown;
  readonly description: string;
  readonly timeoutMs: number;
  run(context: ActionContext): Promise<void>;
}

export type Resolution =
  ResolvedAction | { readonly kind: "unknown" } | { readonly kind: "invalid"; readonly issues: readonly TermIssue[] };

/** Looks up a proposal's action and validates its terms. Rejects if the schema or `describe` throws. */
export async function resolveAction(actions: ActionTable, proposal: Proposal): Promise<Resolution> {
  const action = Object.hasOwn(actions, proposal.action) ? actions[proposal.action] : undefined;
  if (action === undefined) return { kind: "unknown" };
  const result = await action.terms["~standard"].validate(proposal.terms);
  if (result.issues) {
    const issues = Array.from(result.issues, ({ path = [], message }) => ({
      term: Array.from(path, (step) => String(typeof step === "object" ? step.key : step)).join("."),
      message,
    }));
    return { kind: "invalid", issues };
  }
  const terms = result.value;
  return {
    kind: "valid",
    terms,
    description: action.describe(terms),
    timeoutMs: action.timeoutMs ?? TIMEOUT_MS.default,
    run: async (context) => action.run(terms, context),
  };
}

/** Returns a resolution's description, or `undefined` if the action is unknown or the terms are invalid. */
export const descriptionOf = (resolution: Resolution): string | undefined =>
  resolution.kind === "valid" ? resolution.description : undefined;

/**
 * Returns the proposal to post for a resolved action, or `undefined` if its terms would mean something else when they
 * are read back from JSON, as with a schema that converts euros to cents.
 */
export async function toStoredProposal(
  actions: ActionTable,
  action: string,
  { terms, description }: ResolvedAction,
): Promise<Proposal | undefined> {
  let stored: Proposal;
  try {
    stored = { action, terms: JSON.parse(JSON.stringify(terms)) as Proposal["terms"] };
  } catch {
    // Expected: the terms are `undefined`, or contain a `bigint` or a cycle.
    return undefined;
  }
  return descriptionOf(await resolveAction(actions, stored)) === description ? stored : undefined;
}

/** @throws `invalid-options` unless `actions` is a table of actions. */
export function checkActions(actions: unknown): void {
  if (typeof actions !== "object" || actions === null)
    throw invalidOptionsError("`actions` must be an object that maps names to actions");
  for (const [name, action] of Object.entries(actions)) {
    const { terms, describe, run, timeoutMs = TIMEOUT_MS.default } = Object(action) as Partial<Action>;
    if (typeof terms?.["~standard"]?.validate !== "function")
      throw invalidOptionsError(`the \`terms\` of the action \`${name}\` must be a Standard Schema`);
    if (typeof describe !== "function" || typeof run !== "function")
      throw invalidOptionsError(`the action \`${name}\` needs the functions \`describe\` and \`run\``);
    if (!Number.isInteger(timeoutMs) || timeoutMs < 1 || timeoutMs > TIMEOUT_MS.longest) {
      const rule = `must be an integer from 1 to ${TIMEOUT_MS.longest}, got ${String(timeoutMs)}`;
      throw invalidOptionsError(`the \`timeoutMs\` of the action \`${name}\` ${rule}`);
    }
  }
}
