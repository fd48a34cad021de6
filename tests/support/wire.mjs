// The protobuf types and services, built at run time from the descriptor set that `cargo xtask proto` generates.

/** @import { Decoded, Fields } from "./messages.js" */
import fs from "node:fs";
import { create, createFileRegistry, fromBinary, toBinary } from "@bufbuild/protobuf";
import { FileDescriptorSetSchema } from "@bufbuild/protobuf/wkt";

const descriptors = new URL("../../proto/src/generated/descriptors.binpb", import.meta.url);
const registry = createFileRegistry(fromBinary(FileDescriptorSetSchema, fs.readFileSync(descriptors)));

/**
 * Returns the descriptor of the service `name`, for use with `createClient`.
 * @param {string} name
 */
export function service(name) {
  const found = registry.getService(name);
  if (!found) throw new Error(`no service ${name}`);
  return found;
}

/**
 * Returns the method descriptor for an RPC path such as `/package.Service/Method`.
 * @param {string} path
 */
export function method(path) {
  const [, serviceName, name] = path.split("/");
  const found = service(serviceName).methods.find((candidate) => candidate.name === name);
  if (!found) throw new Error(`no method ${path}`);
  return found;
}

/** The descriptors of all services in the XMTP Backend API. */
export const contractServices = [...registry].filter(
  ({ kind, typeName }) => kind === "service" && typeName.startsWith("xmtp.backend.v1."),
);

/**
 * Returns the descriptor of the message type `name`.
 * @param {string} name
 */
export function message(name) {
  const found = registry.getMessage(name);
  if (!found) throw new Error(`no message ${name}`);
  return found;
}

/**
 * Encodes `fields` as a protobuf message of type `name`.
 * @param {string} name @param {Fields} fields
 */
export function encode(name, fields) {
  return toBinary(message(name), create(message(name), fields));
}

/**
 * Decodes `bytes` as a protobuf message of type `name`.
 * @template {string} Name @param {Name} name @param {Uint8Array} bytes
 */
export function decode(name, bytes) {
  /** @type {Fields} */
  const fields = fromBinary(message(name), bytes);
  return /** @type {Name extends keyof Decoded ? Decoded[Name] : Fields} */ (fields);
}

export const PublishService = service("xmtp.backend.v1.PublishService");
export const QueryService = service("xmtp.backend.v1.QueryService");
export const SubscriptionService = service("xmtp.backend.v1.SubscriptionService");
export const IdentityService = service("xmtp.backend.v1.IdentityService");
export const ConfigurationService = service("xmtp.backend.v1.ConfigurationService");
export const NotificationService = service("xmtp.backend.v1.NotificationService");
export const AttachmentService = service("xmtp.backend.v1.AttachmentService");
export const Health = service("grpc.health.v1.Health");
export const WebPushService = service("conclave.push.v1.WebPushService");
export const RegistryService = service("conclave.registry.v1.RegistryService");
export const RouterService = service("conclave.router.v1.RouterService");
export const OperatorService = service("conclave.operator.v1.OperatorService");
