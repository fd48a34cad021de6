// Tries to use every connection that the gateway allows.

/** @import { Attacker } from "../flood.mjs" */
import { holdConnections } from "../idle_connections.mjs";

export const title = "10,000 connections that send one byte";

/** @param {Attacker} target */
export const attack = (target) => holdConnections(target, 10_000, "G");
