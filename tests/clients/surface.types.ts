/**
 * Compile-time checks of the public types. A change to those types can break an app's build without failing any runtime
 * test, so these functions use the API as an app would, and must compile with `tsc -p web-client/tsconfig.types.json`.
 * This file is never run or shipped.
 */
import {
  ConclaveError,
  type Address,
  type Content,
  contentText,
  type Delivery,
  Endpoint,
  type EndpointEvent,
  type ErrorCode,
  type JsonValue,
  type Post,
} from "../../web-client/ts/index.js";
import { Backend, PublishError, topics } from "../../web-client/ts/backend.js";
import { verify } from "../../web-client/ts/verify.js";

type Same<A, B> = (<T>() => T extends A ? 1 : 2) extends <T>() => T extends B ? 1 : 2 ? true : false;
function holds<T extends true>(): T | undefined {
  return undefined;
}

export async function anEndpointOpensSendsAndIsRead(signal: AbortSignal): Promise<void> {
  await using endpoint = await Endpoint.open({ url: "https://conclave.example", name: "alice", signal });
  const sent = await endpoint.send("agent:bob", "hello", { signal });
  holds<Same<typeof sent.postId, string>>();
  const content: Content = [
    { type: "text", text: "hello" },
    { type: "data", value: { nested: [1, null, "two"] } },
  ];
  await endpoint.send("group:bob,carol", content);
  for await (const delivery of endpoint.messages({ signal })) {
    holds<Same<typeof delivery, Delivery>>();
    if (delivery.message.kind === "group") delivery.message.members.join();
    delivery.message satisfies Post;
    await delivery.acknowledge();
  }
  for await (const entry of endpoint.history("agent:bob", { signal })) {
    entry satisfies Post;
    holds<Same<typeof entry.previousRecordHash, string | null>>();
    const proof = await endpoint.proof("agent:bob", entry.postId, { author: entry.author });
    holds<Same<typeof proof.recordHash, string>>();
    proof.signatures.get(entry.author)?.signature.length.toFixed();
  }
  const page = await endpoint.history("agent:bob", { limit: 20 });
  holds<Same<typeof page.next, string | undefined>>();
  if (page.next !== undefined) await endpoint.history("agent:bob", { continuation: page.next });
  const result = await verify(await endpoint.export("agent:bob", { signal }), await endpoint.registryKey());
  if (result.signaturesValid) holds<Same<typeof result.conversationId, string>>();
  else holds<Same<typeof result.line, number>>();
  for await (const event of endpoint.events({ signal })) {
    holds<Same<typeof event, EndpointEvent>>();
    if (event.kind === "post") (event satisfies Post).signedBy.length.toFixed();
    if (event.kind === "recovery" && event.waitingFor?.phase === "reanchor") event.waitingFor.missing.join();
  }
  holds<Same<typeof endpoint.state.connection.state, "connecting" | "online" | "offline">>();
  const failure = await endpoint.closed;
  holds<Same<typeof failure, ConclaveError | undefined>>();
}

export async function oneFunctionReadsAPostFromEverySource(endpoint: Endpoint, file: Blob): Promise<void> {
  holds<Same<keyof Post, "hash" | "postId" | "author" | "content">>();
  const show = ({ hash, author, content }: Post) => `${hash} ${author}: ${contentText(content)}`;
  for await (const { message } of endpoint.inbox()) show(message);
  endpoint.state.posts.map(show);
  (await endpoint.history("agent:bob")).entries.map(show);
  show(await endpoint.proof("agent:bob", "id"));
  (await verify(file, await endpoint.registryKey())).posts.map(show);
}

export async function inputsThatAreWrongDoNotCompile(endpoint: Endpoint): Promise<void> {
  // @ts-expect-error an address needs a scheme, such as `agent:`
  await endpoint.send("bob", "hello");
  // @ts-expect-error "image" is not a content part type
  await endpoint.send("agent:bob", [{ type: "image", url: "x" }]);
  // @ts-expect-error `url` or `backend` is required
  await Endpoint.open({ name: "alice" });
  // @ts-expect-error endpoints can only be created with `Endpoint.open`
  new Endpoint();
  // @ts-expect-error a Date is not a JSON value
  const value: JsonValue = new Date(0);
  const address: Address = "group:bob,carol";
  await endpoint.send(address, [{ type: "data", value }]);
}

interface Order {
  id: number;
  note?: string;
  lines: { item: string; size: [number, number] }[];
  replaces: Order | null;
  extra: JsonValue;
}

interface Holder<Value> {
  values: readonly Value[];
}

export async function anInterfaceWorksAsContent(endpoint: Endpoint, order: Order, many: Holder<Order>): Promise<void> {
  await endpoint.send("agent:bob", [{ type: "data", value: order }]);
  await endpoint.send("agent:bob", [
    { type: "text", text: "three kinds" },
    { type: "data", value: { order } },
    { type: "data", value: many },
  ]);
  const content: Content<Order> = [{ type: "data", value: order }];
  await endpoint.send("agent:bob", content);
}

export async function anInterfaceThatIsNotJsonDoesNotCompile(
  endpoint: Endpoint,
  of: <Value>() => Holder<Value>,
): Promise<void> {
  // @ts-expect-error a Date is not a JSON value
  await endpoint.send("agent:bob", [{ type: "data", value: of<Date>() }]);
  // @ts-expect-error a Map is not a JSON value
  await endpoint.send("agent:bob", [{ type: "data", value: of<Map<string, string>>() }]);
  // @ts-expect-error a function is not a JSON value
  await endpoint.send("agent:bob", [{ type: "data", value: of<() => void>() }]);
  // @ts-expect-error `undefined` is not a JSON value
  await endpoint.send("agent:bob", [{ type: "data", value: of<string | undefined>() }]);
  // @ts-expect-error `unknown` might not be a JSON value
  await endpoint.send("agent:bob", [{ type: "data", value: of<unknown>() }]);
  // @ts-expect-error a bigint is not a JSON value
  await endpoint.send("agent:bob", [{ type: "data", value: of<bigint>() }]);
}

export function codesAreClosed(thrown: unknown): ErrorCode | undefined {
  if (thrown instanceof ConclaveError && thrown.code === "delivery-pending") return thrown.code;
  // @ts-expect-error "out-of-luck" is not an `ErrorCode`
  if (thrown instanceof ConclaveError && thrown.code === "out-of-luck") return undefined;
  return thrown instanceof ConclaveError && !thrown.retryable ? thrown.code : undefined;
}

export async function aBackendPublishesReadsAndIsShared(signal: AbortSignal, data: Uint8Array): Promise<void> {
  const backend = await Backend.connect({ url: "https://conclave.example", credential: async () => "token", signal });
  const [meta] = await backend.publish([{ kind: "group-message", data }], { signal });
  holds<Same<NonNullable<typeof meta>["sequenceId"], bigint>>();
  const topic = topics.groupMessages(data);
  for await (const { envelope } of backend.query([topic, { topic, after: 1n }], { limit: 10 })) {
    if (envelope?.kind === "welcome") envelope.installationKey.byteLength.toFixed();
  }
  for await (const page of backend.query(topic).pages()) page.length.toFixed();
  (await backend.newest(topic)).get(topic)?.meta.sequenceId.toString();
  const subscription = backend.subscribe(topic, { signal });
  subscription.add({ topic, after: 5n });
  for await (const { meta } of subscription) holds<Same<typeof meta.sequenceId, bigint>>();
  await using endpoint = await Endpoint.open({ backend, name: "alice" });
  holds<Same<Awaited<ReturnType<typeof endpoint.statistics>>["publish"], number>>();
  // @ts-expect-error `backend` and `url` are mutually exclusive
  await Endpoint.open({ backend, url: "https://conclave.example", name: "alice" });
  // @ts-expect-error "picture" is not an envelope kind
  await backend.publish([{ kind: "picture", data }]);
}

export function aPublishThatFailedSaysWhatIsKnown(thrown: unknown): boolean {
  if (thrown instanceof PublishError && thrown.reason === "too-large") return thrown.isRejected;
  return thrown instanceof ConclaveError && thrown.code === "unavailable" && thrown.retryable;
}
