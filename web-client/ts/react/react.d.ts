// The parts of React that this folder, the chat and the demo import. This file is not in the package: an app has React's own types.

declare module "react" {
  export type ReactNode = unknown;
  export interface Context<T> {
    readonly Provider: (props: { value: T }) => ReactNode;
  }
  export function createContext<T>(initial: T): Context<T>;
  export const Fragment: (props: object) => ReactNode;
  export function createElement<Props>(
    type: (props: Props) => ReactNode,
    props: NoInfer<Props> & { key?: string | number },
    ...children: ReactNode[]
  ): ReactNode;
  export function createElement(tag: string, props: object, ...children: ReactNode[]): ReactNode;
  export function memo<Props>(component: (props: Props) => ReactNode): (props: Props) => ReactNode;
  export function useCallback<T>(callback: T, dependencies: readonly unknown[]): T;
  export function useContext<T>(context: Context<T>): T;
  export function useEffect(effect: () => (() => void) | undefined, dependencies?: readonly unknown[]): void;
  export function useId(): string;
  export function useLayoutEffect(effect: () => (() => void) | void, dependencies: readonly unknown[]): void;
  export function useMemo<T>(make: () => T, dependencies: readonly unknown[]): T;
  export function useRef<T>(initial: T): { current: T };
  export function useState<T>(initial: T): [T, (next: T) => void];
  export function useSyncExternalStore<T>(
    subscribe: (listener: () => void) => () => void,
    get: () => T,
    onServer: () => T,
  ): T;
}
