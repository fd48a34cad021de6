import type { Connection } from "../transport/connection.js";
import type { UserAddress } from "../types.js";
/** The user of a device. */
export interface Login {
  readonly user: UserAddress;
  /** It stands where other agents have their name: in the store's name, and between tabs. No name looks like it. */
  readonly principalId: string;
}
/** @throws {@link OpenError} `invalid-options` */
export declare function loginOf(user: unknown): Promise<Login>;
/**
 * Asks the deployment who is logged in. If it does not answer, only the app can know: the last user of this browser may have left.
 *
 * @throws {@link OpenError}, or the signal's reason.
 */
export declare function findLogin(connection: Connection, user: unknown, signal?: AbortSignal): Promise<Login>;
