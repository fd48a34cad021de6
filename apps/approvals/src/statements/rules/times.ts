/**
 * A signed request, decision or outcome (a *statement*) has its times as texts, and the rules compare numbers. These functions give them in
 * milliseconds since the epoch.
 */
import type { RequestPayload } from "@conclave/client/extension";
import type { Checked } from "./check.js";

/** When a statement was made, by its author's word. */
export const timeOf = ({ statement }: Checked): number => Date.parse(statement.payload.at);

/** The last time at which a request can be approved. */
export const deadlineOf = ({ statement }: Checked<RequestPayload>): number => Date.parse(statement.payload.expiresAt);
