// Stalls the gateway's protocol detection by sending only `P`, which could start HTTP/2 (`PRI`) or HTTP/1.1 (`POST`).

/** @import { Attacker } from "../flood.mjs" */
import { holdConnections } from "../idle_connections.mjs";

export const title = "2,000 connections that send `P`";

/** @param {Attacker} target */
export const attack = (target) => holdConnections(target, 2_000, "P");
