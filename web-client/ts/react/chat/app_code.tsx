/**
 * An app's callbacks get what strangers wrote, and may throw on it. React would then remove the whole app, at every visit. So the chat
 * calls them only through this file, which logs a warning and lets the default stand.
 */
import { Component, type ReactNode, useMemo } from "react";
import type { Log } from "../../rules/log/log.js";
import { useReadable } from "../provider.js";
import { warnOnce } from "./warn_once.js";

type Prop = "renderData" | "renderDetails" | "renderAfter" | "describeData" | "titleOf";

/** The error's message may quote a post, so only its name is logged. */
function warn(log: Log | undefined, prop: Prop, error: unknown): void {
  if (log) warnOnce(log, prop, `it threw ${error instanceof Error ? error.name : typeof error}`);
}

/** Wraps a callback, so that it returns `undefined` in place of throwing. */
export function useGuarded<Args extends unknown[], Result>(
  prop: Prop,
  callback: ((...args: Args) => Result) | undefined,
): (...args: Args) => Result | undefined {
  const log = useReadable()?.log;
  return useMemo(
    () =>
      (...args) => {
        try {
          return callback?.(...args);
        } catch (error) {
          warn(log, prop, error);
          return undefined;
        }
      },
    [log, prop, callback],
  );
}

/** For a callback that returns words. It may pass on a field of a stranger's data, which need not be a string. */
export function useGuardedText<Args extends unknown[]>(
  prop: Prop,
  callback: ((...args: Args) => unknown) | undefined,
): (...args: Args) => string | undefined {
  const guarded = useGuarded(prop, callback);
  return useMemo(
    () =>
      (...args) => {
        const text = guarded(...args);
        return typeof text === "string" && text !== "" ? text : undefined;
      },
    [guarded],
  );
}

interface GuardedProps {
  readonly prop: Prop;
  /** After a failure, the children get another try when this changes. */
  readonly resetKey: unknown;
  readonly fallback?: ReactNode;
  readonly children: ReactNode;
}

interface BoundaryState {
  readonly resetKey: unknown;
  readonly hasFailed: boolean;
}

class ErrorBoundary extends Component<GuardedProps & { readonly log: Log | undefined }, BoundaryState> {
  override state = { resetKey: this.props.resetKey, hasFailed: false };

  static getDerivedStateFromError(): Partial<BoundaryState> {
    return { hasFailed: true };
  }

  static getDerivedStateFromProps({ resetKey }: GuardedProps, state: BoundaryState): BoundaryState | null {
    return resetKey === state.resetKey ? null : { resetKey, hasFailed: false };
  }

  override componentDidCatch(error: unknown): void {
    warn(this.props.log, this.props.prop, error);
  }

  override render(): ReactNode {
    return this.state.hasFailed ? this.props.fallback : this.props.children;
  }
}

/** Surrounds what a callback has returned: its components run later, and can throw too. */
export function Guarded(props: GuardedProps): ReactNode {
  return <ErrorBoundary {...props} log={useReadable()?.log} />;
}
