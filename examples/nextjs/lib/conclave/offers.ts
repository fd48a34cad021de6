// The data parts with which users make and accept an offer. The chat and the app's server both read them here.
import { type Content, readContent } from "@conclave/client";

/** An offer that the app has stored. Its id stays the same however often it is sent. */
export interface Offer {
  readonly id: string;
  readonly terms: string;
}

/** An offer or its acceptance. Both repeat the terms, so that each user signs them. */
export interface OfferPart extends Offer {
  readonly kind: "offer" | "acceptance";
}

export function offerContent(kind: OfferPart["kind"], { id, terms }: Offer): Content {
  return [{ type: "data", value: { kind, id, terms } }];
}

/** Parses the value of a data part. Returns `undefined` if it has any other field, which could be a condition. */
export function parseOffer(data: unknown): OfferPart | undefined {
  const { kind, id, terms, ...others } = Object(data) as Record<string, unknown>;
  if (typeof id !== "string" || typeof terms !== "string" || Object.keys(others).length > 0) return undefined;
  return kind === "offer" || kind === "acceptance" ? { kind, id, terms } : undefined;
}

/** Reads a post that consists of an offer or acceptance and nothing else. */
export function readOffer(content: Content): OfferPart | undefined {
  const { body, data } = readContent(content);
  return body.length === 1 ? parseOffer(data[0]) : undefined;
}
