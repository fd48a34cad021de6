// Tries to exhaust the gateway's connection limit with connections that each send a single byte.

/** @import { Attacker } from "../flood.mjs" */
import { holdConnections } from "../idle_connections.mjs";

export const title = "10,000 connections that send one byte";

/** @param {Attacker} target */
export const attack = (target) => holdConnections(target, 10_000, "G");
