/** The name that the wasm module's declarations still import. */
export type { RawInvitation as RawRequest } from "./invitations.js";
