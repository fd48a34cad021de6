import type { AgentAddress, GroupAddress, UserAddress } from "../types.js";
import type { ThreadAddress } from "./types.js";
export declare const isUser: (address: string) => address is UserAddress;
export declare const isGroup: (address: string) => address is GroupAddress;
/** The agents in the address of an agent or a group, other than `own`. */
export declare const othersIn: (address: string, own: AgentAddress) => AgentAddress[];
/** Returns an address as the endpoint of `own` reports it; `undefined` if it is invalid. */
export declare function canonical(address: unknown, own: AgentAddress): ThreadAddress | undefined;
/** @throws {@link SendError} `invalid-address` */
export declare function parseAddress(address: unknown, own: AgentAddress): ThreadAddress;
