// Types for the protobuf messages that the helpers build and read. They are not generated, because wire.mjs loads the
// descriptors at run time. Add a field here when a helper needs it.

import type { CallOptions } from "@connectrpc/connect";

/** The fields of a message, in the form that `encode` and the service clients accept. */
export type Fields = Record<string, unknown>;

/** The selected case of a protobuf `oneof`. */
export type Case<Name extends string = string, Value = Fields> = { case: Name; value: Value };

export type Topic = { topic: Uint8Array };
export type Position = { topic: Topic; cursor?: { sequenceId: bigint } };

export type Envelope = { payload: Case };
export type GroupMessage = { payload: Case<string, { data: Uint8Array }> };

export type EnvelopeMeta = {
  cursor: { sequenceId: bigint };
  topic: Topic;
  messageHash: { hash: Case<string, Uint8Array> };
  serverNs: bigint;
  expiryNs: bigint;
  isCommitOrProposal: boolean;
};
export type ServerEnvelope = { meta: EnvelopeMeta; envelope: Envelope };

/** The `response` of a Subscribe or SubscribeStatic frame. */
export type StreamFrame =
  | Case<"started", { targets: { throughSequenceId: bigint }[] }>
  | Case<"applied", { id: bigint }>
  | Case<"messages", { envelopes: ServerEnvelope[] }>
  | Case<"ping" | "pong", { nonce: bigint }>;

/** The messages that helpers decode, by name. */
export type Decoded = {
  "google.rpc.Status": { code: number; message: string };
  "xmtp.backend.v1.SubscribeResponse": { response: StreamFrame };
};

type Unary<Request, Response> = (request: Request, options?: CallOptions) => Promise<Response>;

/** The methods that helpers call, by service. */
export type Clients = {
  publish: { publish: Unary<{ envelopes: Envelope[] }, { envelopeMetas: EnvelopeMeta[] }> };
  query: {
    query: Unary<
      { queries: Position[]; limit?: number },
      { envelopes: ServerEnvelope[]; continuation?: { hasMore: boolean } }
    >;
    queryNewest: Unary<{ topics: Topic[] }, { results: ServerEnvelope[] }>;
  };
  subscription: {
    subscribeStatic(request: { topics: Position[] }, options?: CallOptions): AsyncIterable<{ response: StreamFrame }>;
  };
  configuration: { getConfiguration: Unary<Fields, { identifier: string }> };
  notification: { register: Unary<Fields, unknown>; updateSubscriptions: Unary<Fields, unknown> };
  webPush: { register: Unary<Fields, unknown> };
  registry: {
    register: Unary<Fields, { result: Case<"agentCard", Uint8Array> | Case<"refusal", number> }>;
    timestamp: Unary<
      { sha256: Uint8Array; agentIds?: string[] },
      { time: string; signature: Uint8Array; rotations: Uint8Array; states: string }
    >;
    checkpoint: Unary<{ sha256: Uint8Array }, unknown>;
    lookup: Unary<{ by: Case<"agentName", string> }, { agentCard: Uint8Array }>;
    getSealingKey: Unary<Fields, { key: Uint8Array; principalId: string }>;
  };
  operator: { getStatus: Unary<Fields, { closedAllocationBoundary?: bigint; lastAllocatedSequenceId: bigint }> };
};
