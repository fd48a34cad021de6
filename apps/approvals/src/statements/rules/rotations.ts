/**
 * A receipt may be older than the Registry's present key, so it carries the chain of that key's rotations. This file reads the chain.
 * `crates/crypto/src/registry_keys.rs` writes it.
 */
import { fromBase64url, toBase64url } from "@conclave/client/extension";
import type { IsSigned } from "./check.js";

/** The old key (32 bytes), the new key (32 bytes), and the old key's signature over both. */
const ROTATION_BYTES = 128;
const ROTATIONS_MAX = 64;
const DOMAIN = "conclave/registry/v1/rotate\0";

function split(rotations: string): Uint8Array[] {
  const bytes = fromBase64url(rotations);
  return Array.from({ length: bytes.length / ROTATION_BYTES }, (_, index) =>
    bytes.subarray(index * ROTATION_BYTES, (index + 1) * ROTATION_BYTES),
  );
}

const join = (rotations: readonly Uint8Array[]): string =>
  toBase64url(Uint8Array.from(rotations.flatMap((rotation) => [...rotation])));

const newKey = (rotation: Uint8Array): string => toBase64url(rotation.subarray(32, 64));

/** Whether a value is the base64url of 0 to 64 whole rotations. */
export function isRotations(value: unknown): value is string {
  if (typeof value !== "string" || !/^[\w-]*$/.test(value) || value.length % 4 === 1) return false;
  const rotations = split(value);
  return rotations.length <= ROTATIONS_MAX && join(rotations) === value;
}

/** Returns the first key and its successors, for rotations that are already verified. */
export const keysOf = (firstKey: string, rotations: string): string[] => [firstKey, ...split(rotations).map(newKey)];

/** Whether each rotation is signed by the first key, or by the new key of an earlier one. */
export async function areRotationsOf(firstKey: string, rotations: string, isSigned: IsSigned): Promise<boolean> {
  const keys = [firstKey];
  for (const rotation of split(rotations)) {
    const oldKey = toBase64url(rotation.subarray(0, 32));
    const message = toBase64url(Uint8Array.of(...new TextEncoder().encode(DOMAIN), ...rotation.subarray(0, 64)));
    if (!keys.includes(oldKey) || !(await isSigned(oldKey, message, toBase64url(rotation.subarray(64))))) return false;
    keys.push(newKey(rotation));
  }
  return true;
}

/** Adds the rotations that `known` lacks. Neither list need contain the other: a Registry that was restored forgets rotations. */
export function mergeRotations(known: string, more: string): string {
  const keys = split(known).map(newKey);
  return join([...split(known), ...split(more).filter((rotation) => !keys.includes(newKey(rotation)))]);
}
