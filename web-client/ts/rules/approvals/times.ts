/** The times of statements, as numbers and as parts of an index's keys. All are milliseconds since the epoch. */
import type { RequestPayload } from "../content/statement.js";
import type { Checked } from "./check.js";

/** Later than any time that a statement can name. */
export const END_OF_TIME = 999_999_999_999_999;

/** When a statement was made, by its author's word. */
export const timeOf = ({ statement }: Checked): number => Date.parse(statement.payload.at);

/** The last time at which a request can be approved. */
export const deadlineOf = ({ statement }: Checked<RequestPayload>): number => Date.parse(statement.payload.expiresAt);

/** A text that sorts as the time does. */
export const sortable = (time: number): string =>
  String(Math.min(Math.max(Math.floor(time), 0), END_OF_TIME)).padStart(15, "0");
