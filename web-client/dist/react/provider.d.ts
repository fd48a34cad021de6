/** Gives the components below it one endpoint. */
import { type ReactNode } from "react";
import type { Endpoint } from "../endpoint.js";
import type { AgentAddress, OpenOptions, UserAddress } from "../types.js";
/** The options of `Endpoint.open`, or an `endpoint` that the app opens and closes itself. */
export type ConclaveProviderProps = (
  | OpenOptions
  | {
      readonly endpoint: Endpoint;
    }
) & {
  readonly children?: ReactNode;
};
/** The result of {@link useConnection}. */
export interface ConnectionState {
  /** `opening` until there is an endpoint. `failed` if opening has failed, or if the endpoint has ended. A `retired` device only reads its history. */
  readonly status: "opening" | "connecting" | "online" | "offline" | "retired" | "failed";
  /** Why it has failed or is retired. If the error is `retryable`, the provider opens again by itself. */
  readonly error: Error | undefined;
  /** This agent, once it is open. */
  readonly address: AgentAddress | undefined;
  /** This agent's user, if it has one. */
  readonly user: UserAddress | undefined;
  /** Opens again after a failure. */
  retry(): void;
  /** Deletes this agent with its history, as `Endpoint.reset` does, and opens a new device. The agent's other tabs must be closed. */
  reset(): Promise<void>;
}
/**
 * Opens an endpoint while it is mounted. Its children always render, also on a server, where nothing is opened.
 *
 * It opens another endpoint when a prop that selects the agent changes: `url`, `backend`, `name`, `user`, `store` or `storageName`. The latest
 * `credential` is always used. When another user logs in, change `user` or the provider's `key`.
 *
 * @example
 * ```tsx
 * <ConclaveProvider key={userId} url="/conclave" credential={getToken}>
 *   <Inbox />
 * </ConclaveProvider>
 * ```
 */
export declare function ConclaveProvider(props: ConclaveProviderProps): ReactNode;
/** Returns the provider's endpoint, for what the other hooks do not cover. It is `undefined` while none is open. */
export declare function useEndpoint(): Endpoint | undefined;
/** Returns whether the endpoint is open and online, and who it is. */
export declare function useConnection(): ConnectionState;
