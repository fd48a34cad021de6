// The parts of React that this folder imports. This file is not in the package: an app has React's own types.

declare module "react" {
  export type ReactNode = unknown;
  export interface Context<T> {
    readonly Provider: (props: { value: T }) => ReactNode;
  }
  export function createContext<T>(initial: T): Context<T>;
  export function createElement<Props>(type: (props: Props) => ReactNode, props: Props, child: ReactNode): ReactNode;
  export function useContext<T>(context: Context<T>): T;
  export function useEffect(effect: () => (() => void) | undefined, dependencies?: readonly unknown[]): void;
  export function useMemo<T>(make: () => T, dependencies: readonly unknown[]): T;
  export function useRef<T>(initial: T): { current: T };
  export function useSyncExternalStore<T>(
    subscribe: (listener: () => void) => () => void,
    get: () => T,
    onServer: () => T,
  ): T;
}
