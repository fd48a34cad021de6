/** A fault in an app's props must not remove the app. These hooks and this boundary log a warning, and let the default stand. */
import { Component, type ReactNode, useCallback } from "react";
import type { Log } from "../../rules/log/log.js";
import { useReadable } from "../provider.js";
import { asText, callApp, type OnInvalid, reasonOf } from "./rules/app_calls.js";

type Prop = "renderData" | "renderText" | "renderDetails" | "renderAfter" | "describeData" | "titleOf";

/** The values that each log was warned of. A fault comes again at every render, and must not fill the log. */
const warned = /* @__PURE__ */ new WeakMap<Log, Set<string>>();

/** There is no log until the endpoint opens. The function then changes, so its users find the same faults again. */
export function useOnInvalid(): OnInvalid {
  const log = useReadable()?.log;
  return useCallback(
    (value, reason) => {
      if (log === undefined || warned.get(log)?.has(value)) return;
      warned.set(log, new Set(warned.get(log)).add(value));
      log.warn("the chat shows a default in place of an invalid value", { value, reason });
    },
    [log],
  );
}

/** Wraps a callback, so that it returns `undefined` in place of throwing. */
export function useGuarded<Args extends unknown[], Result>(
  prop: Prop,
  callback: ((...args: Args) => Result) | undefined,
): (...args: Args) => Result | undefined {
  const onInvalid = useOnInvalid();
  return useCallback(
    (...args) => callApp(prop, () => callback?.(...args), onInvalid)?.result,
    [prop, callback, onInvalid],
  );
}

/** For a callback that returns words. */
export function useGuardedText<Args extends unknown[]>(
  prop: Prop,
  callback: ((...args: Args) => unknown) | undefined,
): (...args: Args) => string | undefined {
  const guarded = useGuarded(prop, callback);
  return useCallback((...args) => asText(guarded(...args)), [guarded]);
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

class ErrorBoundary extends Component<GuardedProps & { readonly onInvalid: OnInvalid }, BoundaryState> {
  override state = { resetKey: this.props.resetKey, hasFailed: false };

  static getDerivedStateFromError(): Partial<BoundaryState> {
    return { hasFailed: true };
  }

  static getDerivedStateFromProps({ resetKey }: GuardedProps, state: BoundaryState): BoundaryState | null {
    return resetKey === state.resetKey ? null : { resetKey, hasFailed: false };
  }

  override componentDidCatch(error: unknown): void {
    this.props.onInvalid(this.props.prop, reasonOf(error));
  }

  override render(): ReactNode {
    return this.state.hasFailed ? this.props.fallback : this.props.children;
  }
}

/** Surrounds what a callback has returned: its components run later, and can throw too. */
export function Guarded(props: GuardedProps): ReactNode {
  return <ErrorBoundary {...props} onInvalid={useOnInvalid()} />;
}
