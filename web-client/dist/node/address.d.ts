import type { Server } from "node:net";
/** Starts `server` at a new address and publishes the address. The caller holds the store's lock. */
export declare function listen(server: Server, file: string): Promise<void>;
/** The published address, if there is one. Its owner may have died. */
export declare function readAddress(file: string): string | undefined;
/** Removes the published address and its socket, also those of an owner that was killed. The caller holds the store's lock. */
export declare function removeAddress(file: string): void;
