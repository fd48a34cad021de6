import { markHidden } from "@conclave/client";

/** An address such as `agent:shop` or `user:dana@example.org`, as a person reads it. */
export const nameOf = (address: string) => markHidden(address.slice(address.indexOf(":") + 1));
