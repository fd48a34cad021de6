/**
 * Hooks and an error boundary that contain faults in the props that an app passes to the chat. Instead of letting React
 * unmount the whole app, they log a warning and fall back to the default.
 */
import { Component, type ReactNode, useCallback } from "react";
import type { Log } from "../../rules/log/log.js";
import { useReadableEndpoint } from "../provider.js";
import { asNonEmptyString, tryAppCallback, type InvalidValueHandler, describeThrown } from "./rules/app_callbacks.js";
import { internalsOf } from "../../endpoint/internals.js";

type CallbackProp = "renderData" | "renderText" | "renderDetails" | "renderAfter" | "describeData" | "titleOf";

/**
 * The names of the invalid values already reported to each log. A fault recurs on every render, and would otherwise
 * flood the log.
 */
const warned = /* @__PURE__ */ new WeakMap<Log, Set<string>>();

/**
 * Returns a callback that logs one warning per invalid value from the app. The callback does nothing until the endpoint
 * opens and provides a log. Its identity then changes, so dependent hooks rerun and report the same faults again.
 */
export function useInvalidValueHandler(): InvalidValueHandler {
  const endpoint = useReadableEndpoint();
  const log = endpoint && internalsOf(endpoint).log;
  return useCallback(
    (value, reason) => {
      if (log === undefined || warned.get(log)?.has(value)) return;
      warned.set(log, new Set(warned.get(log)).add(value));
      log.warn("invalid value passed to the chat, using the default", { value, reason });
    },
    [log],
  );
}

/** Wraps an app's callback so that it logs a warning and returns `undefined` instead of throwing. */
export function useGuardedCallback<Args extends unknown[], Result>(
  prop: CallbackProp,
  callback: ((...args: Args) => Result) | undefined,
): (...args: Args) => Result | undefined {
  const onInvalid = useInvalidValueHandler();
  return useCallback(
    (...args) => tryAppCallback(prop, () => callback?.(...args), onInvalid)?.result,
    [prop, callback, onInvalid],
  );
}

/**
 * Like `useGuardedCallback`, but for a callback that returns text. Any result other than a non-empty string becomes
 * `undefined`.
 */
export function useGuardedText<Args extends unknown[]>(
  prop: CallbackProp,
  callback: ((...args: Args) => unknown) | undefined,
): (...args: Args) => string | undefined {
  const guarded = useGuardedCallback(prop, callback);
  return useCallback((...args) => asNonEmptyString(guarded(...args)), [guarded]);
}

interface AppErrorBoundaryProps {
  readonly prop: CallbackProp;
  /** A value whose change resets the error boundary, so that children that threw are rendered again. */
  readonly resetKey: unknown;
  readonly fallback?: ReactNode;
  readonly children: ReactNode;
}

interface BoundaryState {
  readonly resetKey: unknown;
  readonly hasFailed: boolean;
}

class ErrorBoundary extends Component<
  AppErrorBoundaryProps & { readonly onInvalid: InvalidValueHandler },
  BoundaryState
> {
  override state = { resetKey: this.props.resetKey, hasFailed: false };

  static getDerivedStateFromError(): Partial<BoundaryState> {
    return { hasFailed: true };
  }

  static getDerivedStateFromProps({ resetKey }: AppErrorBoundaryProps, state: BoundaryState): BoundaryState | null {
    return resetKey === state.resetKey ? null : { resetKey, hasFailed: false };
  }

  override componentDidCatch(error: unknown): void {
    this.props.onInvalid(this.props.prop, describeThrown(error));
  }

  override render(): ReactNode {
    return this.state.hasFailed ? this.props.fallback : this.props.children;
  }
}

/**
 * An error boundary for the elements returned by an app's callback. Their components render after the callback has
 * returned, and can throw too.
 */
export function AppErrorBoundary(props: AppErrorBoundaryProps): ReactNode {
  return <ErrorBoundary {...props} onInvalid={useInvalidValueHandler()} />;
}
