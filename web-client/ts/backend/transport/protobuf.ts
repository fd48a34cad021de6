/**
 * Re-exports the protobuf runtime and the generated types. The package must load without a bundler, so the build
 * inlines `@bufbuild/protobuf` and `generated/` into this module (`tools/bundle_libraries.mjs`). Import them only from
 * here. Every value exported here adds to each app's download size.
 */
export type { DescField, DescMessage, DescMethod, MessageInitShape, MessageShape } from "@bufbuild/protobuf";
export { create, fromBinary, ScalarType, toBinary } from "@bufbuild/protobuf";
export { BinaryReader, WireType } from "@bufbuild/protobuf/wire";

export { WebPushService } from "./generated/conclave/push/v1/push_pb.js";
export { Device_State, RegistryService, type User } from "./generated/conclave/registry/v1/registry_pb.js";
export { RouterService } from "./generated/conclave/router/v1/router_pb.js";
export { ErrorInfoSchema, RetryInfoSchema } from "./generated/google/rpc/error_details_pb.js";
export { StatusSchema } from "./generated/google/rpc/status_pb.js";
export { ConfigurationService } from "./generated/xmtp/backend/v1/configuration_pb.js";
export {
  type ClientEnvelope,
  ClientEnvelopeSchema,
  type EnvelopeMeta,
} from "./generated/xmtp/backend/v1/envelope_pb.js";
export {
  GetInboxIdsRequest_RequestSchema,
  IdentityService,
  VerifySmartContractWalletSignaturesRequest_SignatureSchema,
} from "./generated/xmtp/backend/v1/identity_pb.js";
export { AttachmentService, NotificationService } from "./generated/xmtp/backend/v1/notification_pb.js";
export { PublishError_Reason, PublishErrorSchema, PublishService } from "./generated/xmtp/backend/v1/publish_pb.js";
export { QueryService } from "./generated/xmtp/backend/v1/query_pb.js";
export { type CatchupTarget, SubscriptionService } from "./generated/xmtp/backend/v1/subscription_pb.js";
export {
  type IdentityAction,
  type IdentityActionSchema,
  IdentifierKind,
  type MemberIdentifier,
  type MemberIdentifierSchema,
  type Signature,
  type SignatureSchema,
} from "./generated/xmtp/identity/associations/association_pb.js";
export {
  PlaintextCommitLogEntrySchema,
  WelcomePointerWrapperAlgorithm,
  WelcomeWrapperAlgorithm,
} from "./generated/xmtp/mls/message_contents/wrapper_pb.js";
