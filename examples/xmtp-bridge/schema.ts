// Encodes and decodes the messages defined in `proto/`, which is read at startup.
import path from "node:path";
import protobuf from "protobufjs";

/** A decoded message, with the fields from its .proto file. A `uint64` is a bigint, and a missing message is `null`. */
export type Message = any;

const files = ["mls", "identity", "backend"].map((name) => path.join(import.meta.dirname, `proto/${name}.proto`));
const root = protobuf.loadSync(files).resolveAll();

/** Returns a message type of the deployment's API. */
export const backendType = (name: string) => root.lookupType(`xmtp.backend.v1.${name}`);

/** Returns the types of a method such as `/xmtp.mls.api.v1.MlsApi/FetchKeyPackages`. Throws if it is not defined. */
export function lookUpMethod(methodPath: string) {
  const method = root.lookup(methodPath.replaceAll("/", "."));
  if (!(method instanceof protobuf.Method)) throw new Error(`no .proto file defines ${methodPath}`);
  return { input: method.resolvedRequestType!, output: method.resolvedResponseType!, isStream: method.responseStream };
}

export const encode = (type: protobuf.Type, message: Message) => type.encode(type.fromObject(message)).finish();

export const decode = (type: protobuf.Type, bytes: Uint8Array): Message =>
  type.toObject(type.decode(bytes), { longs: BigInt, defaults: true });

/**
 * Counts a request's entries without decoding it. Two bytes can decode to a whole object, so limiting the length alone
 * is not enough.
 */
export function countFields(bytes: Uint8Array): number {
  const reader = protobuf.Reader.create(bytes);
  let count = 0;
  for (; reader.pos < reader.len; count += 1) reader.skipType(reader.uint32() & 7);
  return count;
}
