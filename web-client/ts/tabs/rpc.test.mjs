// Tests calls between the tabs of one store, without a browser: the parser, the RPC client and server, and the
// subscription.

import assert from "node:assert/strict";
import { getEventListeners } from "node:events";
import { describe, test } from "node:test";
import { parseTabMessage, withVersion, IN_FLIGHT_MAX, PROTOCOL } from "./protocol.ts";
import { RpcClient, DISCONNECTED } from "./rpc_client.ts";
import { RpcServer } from "./rpc_server.ts";
import { OPERATIONS } from "../owner/local_endpoint.ts";
import { SERVICE_OPERATIONS } from "../services/operations.ts";
import { currentValuesVersion } from "../rules/key_value_migrations.ts";
import { OWNER_ENDED } from "../owner/raw_events.ts";
import { DeliveryIterator } from "../endpoint/posts/delivery_iterator.ts";
import { Log } from "../rules/log/log.ts";
import { Broadcast } from "../rules/util/broadcast.ts";
import { TabSubscription } from "./subscription.ts";
import { deserializeError } from "../wasm/core_errors.ts";
import { ConclaveError } from "../rules/errors.ts";

/** A fake endpoint. Each call waits in `asked` until the test settles it. */
class Scripted {
  asked = [];
  listeners = new Set();
  call(operation, args, signal) {
    return new Promise((resolve, reject) => this.asked.push({ operation, args, signal, resolve, reject }));
  }
  watch(listener) {
    this.listeners.add(listener);
    listener(["now"]);
    return () => this.listeners.delete(listener);
  }
  /** Lets pending work run, then lists the calls as `operation arguments`. */
  async calls() {
    await turn();
    return this.asked.map(({ operation, args }) => `${operation} ${JSON.stringify(args)}`);
  }
}

/** Lets all pending microtasks run. */
const turn = () => new Promise((resolve) => setImmediate(resolve));

/** Connects an RPC client to `endpoint`, cloning and parsing messages as between real tabs. */
const connectTo = (endpoint, epoch = "epoch", flushLocks = async () => undefined) => {
  const server = new RpcServer(endpoint, epoch, flushLocks);
  const session = server.accept((message) => rpc.receive(parseTabMessage(structuredClone(withVersion(message)))));
  const rpc = new RpcClient(epoch, (message) =>
    session.receive(parseTabMessage(structuredClone(withVersion(message)))),
  );
  return { rpc, server, leave: session.close };
};

const delivery = (letter) => [`dlv_${letter.repeat(43)}`, JSON.stringify({ postId: letter })];

describe("messages between tabs", () => {
  test("every protocol message round-trips through parseTabMessage()", () => {
    for (const message of [
      { kind: "hello", tab: "a" },
      { kind: "owner", epoch: "e", state: "opening" },
      { kind: "deleting", name: "ann" },
      { kind: "welcome", epoch: "e", agent: "", name: "ann" },
      { kind: "call", epoch: "e", number: 1, operation: "send", args: [] },
      { kind: "abort", epoch: "e", number: 1 },
      { kind: "bye", epoch: "e" },
      { kind: "response", epoch: "e", number: 1, result: "" },
      { kind: "failure", epoch: "e", number: 1, failure: { code: "closed" } },
      { kind: "events", epoch: "e", offset: 0, events: [] },
      { kind: "sealing" },
    ]) {
      const { protocol, ...read } = parseTabMessage(withVersion(message));
      assert.equal(protocol, PROTOCOL);
      assert.deepEqual(read, message);
    }
  });

  test("parseTabMessage() ignores malformed messages and detects tabs on other protocol versions", () => {
    const good = withVersion({ kind: "response", epoch: "e", number: 1, result: "" });
    for (const data of [
      undefined,
      null,
      7,
      "hello",
      [],
      {},
      { kind: "hello", tab: "a" },
      { ...good, number: "1" },
      { ...good, epoch: undefined },
      { ...good, kind: "events", offset: 0, events: {} },
      { ...good, kind: "toString" },
      { ...good, protocol: String(PROTOCOL) },
      { protocol: PROTOCOL, kind: "failure", epoch: "e", number: 1, failure: null },
      { ...good, protocol: PROTOCOL + 1 },
      { protocol: PROTOCOL + 1, kind: "owner", state: "leaving" },
    ]) {
      assert.equal(parseTabMessage(data), undefined, JSON.stringify(data));
    }
    assert.equal(parseTabMessage({ protocol: PROTOCOL + 1, kind: "owner", state: "open" }), "newer");
    assert.equal(parseTabMessage({ protocol: PROTOCOL + 1, kind: "hello" }), "newer");
    assert.equal(parseTabMessage({ protocol: 1, kind: "welcome" }), "older-owner");
    assert.equal(parseTabMessage({ protocol: 1, kind: "hello" }), "older-hello");
  });

  test("the protocol version is pinned to the list of operations and the version of stored values", () => {
    assert.deepEqual(
      {
        protocol: PROTOCOL,
        values: currentValuesVersion(),
        operations: Object.keys(OPERATIONS).sort(),
        services: Object.keys(SERVICE_OPERATIONS).sort(),
      },
      {
        // Increment `PROTOCOL` whenever anything below changes.
        protocol: 23,
        values: 6,
        operations: `acknowledge admitAddress agents arrivals card catchUp checkRegistryKey checkSendsAllowed checkpoint
          checkpointLines choose choosePush clearStatistics clockOffset contacts conversations createUpload doubtLogin drain
          findSent forget history holdSends invitations isRegistered listValues load markDue name next noteActivity nudge
          peek peekPage peerTopics preview principal principals pushRound pushServerKey pushTarget readValue registryKey
          retire safetyNumber scrub send sendFromOutbox sendOnce settled signHead statistics storeSealingKey subscribe
          sweep timestamp unloadAll unsubscribe unsubscribePush userId waitingFor wake writeValue`.split(/\s+/),
        services:
          `acceptDevice addUnsent checkAuthor checkMembership conversationStatus deleteUnusedFiles deliveryPosition
          deviceOf devices fetchFile findRetired flushOutbox forgetDevice forgetRemains forgetUser judgeHeld
          lastUsedDevice listUnsent lookUpMembers markErased markRead noteFiles removeFiles removeUnsent retryUnsent
          sealFile setAside storedDevices unsealFile updateView userOf`.split(/\s+/),
      },
    );
  });
});

describe("RPC between a tab and the store owner", () => {
  test("out-of-order responses are matched to the right calls", async () => {
    const endpoint = new Scripted();
    const { rpc } = connectTo(endpoint);
    const one = rpc.call("history", ["1"]);
    const two = rpc.call("verify", ["2"]);
    endpoint.asked[1].resolve("second");
    endpoint.asked[0].resolve("first");
    assert.deepEqual(await Promise.all([one, two]), ["first", "second"]);
  });

  test("an error keeps its class, code, message, retryable flag and cause across RPC", async () => {
    const endpoint = new Scripted();
    const { rpc } = connectTo(endpoint);
    const sending = rpc.call("send", []);
    const cause = new ConclaveError("persistence-failed", "the disk", { cause: new RangeError("deep") });
    endpoint.asked[0].reject(new ConclaveError("network-unavailable", "out of reach", { retryable: true, cause }));
    const failure = await sending.catch((error) => error);
    assert.ok(failure instanceof ConclaveError);
    assert.deepEqual([failure.code, failure.message, failure.retryable], ["network-unavailable", "out of reach", true]);
    assert.ok(failure.cause instanceof ConclaveError);
    assert.equal(failure.cause.code, "persistence-failed");
    assert.ok(failure.cause.cause instanceof RangeError);
  });

  test("aborting a call rejects it with the signal's reason and propagates to the store owner", async () => {
    const endpoint = new Scripted();
    const { rpc } = connectTo(endpoint);
    const controller = new AbortController();
    const sending = rpc.call("send", [], controller.signal);
    controller.abort("enough");
    assert.equal(await sending.catch((reason) => reason), "enough");
    assert.ok(endpoint.asked[0].signal.aborted);
  });

  test("the store owner does not respond to an aborted call", async () => {
    const endpoint = new Scripted();
    const answered = [];
    const session = connectTo(endpoint).server.accept(({ number }) => answered.push(number));
    for (const number of [1, 2]) session.receive({ kind: "call", number, operation: "send", args: [] });
    session.receive({ kind: "abort", number: 1 });
    for (const { resolve } of endpoint.asked) resolve();
    await turn();
    assert.deepEqual(answered, [2]);
  });

  test("a call pending when the store owner's endpoint closes stays pending until the tab disconnects", async () => {
    const endpoint = new Scripted();
    const { rpc } = connectTo(endpoint);
    const outcome = rpc.call("peek", [0, true]).catch((reason) => reason);
    endpoint.asked[0].resolve(OWNER_ENDED);
    await turn();
    rpc.disconnect();
    assert.equal(await outcome, DISCONNECTED);
  });

  test("pending and new calls reject with DISCONNECTED after a disconnect, despite a late response", async () => {
    const endpoint = new Scripted();
    const { rpc } = connectTo(endpoint);
    const sending = rpc.call("send", []);
    rpc.disconnect();
    endpoint.asked[0].resolve("late");
    assert.equal(await sending.catch((reason) => reason), DISCONNECTED);
    assert.equal(await rpc.call("send", []).catch((reason) => reason), DISCONNECTED);
  });

  test("watches do not count toward the limit on pending calls, and start even when it is reached", () => {
    const endpoint = new Scripted();
    const { rpc } = connectTo(endpoint);
    const watch = () => rpc.watch({ operation: "watch", getArguments: () => [], onReport: () => undefined });
    watch();
    for (let count = 0; count < IN_FLIGHT_MAX; count += 1) void rpc.call("send", []);
    watch();
    assert.deepEqual([endpoint.asked.length, endpoint.listeners.size], [IN_FLIGHT_MAX, 2]);
  });

  test("both the RPC client and the server enforce the limit on pending calls per tab", async () => {
    const endpoint = new Scripted();
    const { rpc, server } = connectTo(endpoint);
    const waiting = Array.from({ length: IN_FLIGHT_MAX }, () => rpc.call("send", []));
    const rejection = await rpc.call("send", []).catch((error) => error);
    assert.ok(rejection instanceof ConclaveError && rejection.retryable);
    assert.match(rejection.message, /this tab has reached the limit of 1024 pending calls/);
    assert.equal(endpoint.asked.length, IN_FLIGHT_MAX);
    endpoint.asked[0].resolve(undefined);
    await waiting[0];
    rpc.call("send", []);
    assert.equal(endpoint.asked.length, IN_FLIGHT_MAX + 1);
    const replies = [];
    const careless = server.accept((message) => replies.push(message));
    for (let number = 0; number <= IN_FLIGHT_MAX; number += 1) {
      careless.receive({ kind: "call", epoch: "epoch", number, operation: "send", args: [] });
    }
    assert.equal(endpoint.asked.length, 2 * IN_FLIGHT_MAX + 1);
    assert.deepEqual(
      replies.map(({ kind, number }) => [kind, number]),
      [["failure", IN_FLIGHT_MAX]],
    );
  });

  test("aborted calls count toward the pending call limit until the store owner finishes them", async () => {
    const endpoint = new Scripted();
    const { rpc } = connectTo(endpoint);
    const controller = new AbortController();
    const given = Array.from({ length: IN_FLIGHT_MAX }, () => rpc.call("send", [], controller.signal));
    controller.abort("enough");
    await Promise.allSettled(given);
    const rejected = await rpc.call("history", []).catch((error) => error);
    assert.ok(rejected instanceof ConclaveError && rejected.retryable, String(rejected));
    assert.match(rejected.message, /this tab has reached the limit of 1024 pending calls/);
    endpoint.asked[0].reject("enough");
    await turn();
    const taken = rpc.call("history", []);
    endpoint.asked.at(-1).resolve("page");
    assert.equal(await taken, "page");
  });

  test("deserializeError() preserves an unknown error code in a ConclaveError", () => {
    const failure = deserializeError({ code: "of-a-later-release", message: "away", retryable: true });
    assert.ok(failure instanceof ConclaveError);
    assert.deepEqual([failure.code, failure.message, failure.retryable], ["of-a-later-release", "away", true]);
  });

  test("watch() delivers the current state first, and stopping it removes the store owner's listener", async () => {
    const endpoint = new Scripted();
    const { rpc } = connectTo(endpoint);
    const received = [];
    const watcher = { operation: "watch", getArguments: () => [], onReport: (events) => received.push(events) };
    rpc.watch(watcher);
    for (const listener of endpoint.listeners) listener(["then"]);
    rpc.unwatch(watcher);
    await turn();
    assert.deepEqual(received, [["now"], ["then"]]);
    assert.equal(endpoint.listeners.size, 0);
  });
});

describe("message readers in multiple tabs", () => {
  /**
   * A fake endpoint that follows the wasm module's rules: it has one subscriber, which starts at the oldest
   * unacknowledged delivery.
   */
  class Deliveries {
    unacknowledged = [];
    #reader;
    #wake = () => undefined;
    add(letter) {
      this.unacknowledged.push(letter);
      this.#wake();
    }
    async call(operation, [id]) {
      if (operation === "subscribe") {
        assert.equal(this.#reader, undefined);
        return (this.#reader = { given: new Set() });
      }
      if (operation === "unsubscribe") {
        this.#reader = undefined;
        return this.#wake();
      }
      while (this.#reader === id) {
        const letter = this.unacknowledged.find((one) => !id.given.has(one));
        if (letter !== undefined) return id.given.add(letter) && delivery(letter);
        await new Promise((resolve) => (this.#wake = resolve));
      }
    }
  }

  /**
   * Creates a store owner. `tab(rank)` connects a reading tab, whose `got` lists the letters received and whose
   * `read()` requests one more.
   */
  const owner = (flushLocks = async () => undefined) => {
    const endpoint = new Deliveries();
    const server = new RpcServer(endpoint, "epoch", flushLocks);
    const tab = (rank) => {
      const session = server.accept((message) => rpc.receive(message));
      const rpc = new RpcClient("epoch", session.receive);
      const subscription = new TabSubscription(
        async () => rpc,
        () => undefined,
        rank,
      );
      const got = [];
      const note = (raw) => got.push(raw && JSON.parse(raw[1]).postId);
      const read = () => void subscription.next().then(note, (error) => got.push(error.code));
      read();
      return { got, read, subscription, leave: session.close };
    };
    return { endpoint, tab };
  };

  // CONV-M08
  test("a second reader is rejected unless it takes over, and the first resumes when it leaves", async () => {
    const { endpoint, tab } = owner();
    const first = tab();
    const rejected = tab();
    const newer = tab(1);
    await turn();
    endpoint.add("a");
    await turn();
    assert.deepEqual([first.got, rejected.got, newer.got], [[], ["already-listening"], ["a"]]);
    newer.leave();
    await turn();
    assert.deepEqual(first.got, ["a"], "it was not acknowledged");
  });

  test("a newer reader receives no messages until the previous reader finishes its current one", async () => {
    const { endpoint, tab } = owner();
    for (const letter of "ab") endpoint.add(letter);
    const older = tab(1);
    await turn();
    const newer = tab(2);
    await turn();
    assert.deepEqual([older.got, newer.got], [["a"], []]);
    endpoint.unacknowledged.shift();
    older.read();
    await turn();
    assert.deepEqual([older.got, newer.got], [["a"], ["b"]]);
  });

  test("the newest reader receives the messages regardless of the order in which readers connect", async () => {
    const { endpoint, tab } = owner();
    const middle = tab(2);
    const newest = tab(3);
    const oldest = tab(1);
    await turn();
    endpoint.add("a");
    await turn();
    assert.deepEqual([oldest.got, middle.got, newest.got], [[], [], ["a"]]);
    await oldest.subscription.cancel();
    await turn();
    assert.deepEqual(oldest.got, [undefined], "a waiting reader can end");
  });

  test("a subscription discards an in-flight delivery when it is cancelled", async () => {
    const { rpc } = connectTo({ call: async (operation) => (operation === "next" ? delivery("a") : 1) });
    const late = { call: (...args) => rpc.call(...args).finally(() => args[0] === "next" && taken.cancel()) };
    const taken = new TabSubscription(
      async () => late,
      () => undefined,
    );
    assert.equal(await taken.next(), undefined);
  });

  test("readers whose tabs have just closed do not block the next reader from receiving messages", async () => {
    const { endpoint, tab } = owner(async () => {
      for (const gone of [dead, leaving]) gone.leave();
    });
    const dead = tab();
    await turn();
    const leaving = tab();
    const next = tab();
    endpoint.add("a");
    await turn();
    assert.deepEqual([leaving.got, next.got], [[], ["a"]]);
  });
});

describe("a subscription across changes of store owner", () => {
  /** Creates a subscription, and lets the test start each successive store owner. */
  const subscription = () => {
    let arrived;
    let next = new Promise((resolve) => (arrived = resolve));
    const owners = [];
    return {
      owners,
      taken: new TabSubscription(
        () => next,
        () => undefined,
      ),
      /** Starts a new store owner, which accepts the subscription. */
      async comes() {
        const endpoint = new Scripted();
        const owner = { endpoint, ...connectTo(endpoint, `epoch ${owners.length}`) };
        owners.push(owner);
        arrived(owner.rpc);
        await turn();
        endpoint.asked.shift().resolve(1);
        await turn();
        return owner;
      },
      goes() {
        next = new Promise((resolve) => (arrived = resolve));
        owners.at(-1).rpc.disconnect();
      },
    };
  };

  test("a change of store owner neither duplicates delivered messages nor loses in-flight ones", async () => {
    const { taken, comes, goes } = subscription();
    const read = () => taken.next();
    const one = read();
    const first = await comes();
    first.endpoint.asked.shift().resolve(delivery("a"));
    assert.deepEqual(await one, delivery("a"));
    const two = read();
    await turn();
    goes();
    first.endpoint.asked.shift().resolve(delivery("b"));
    const second = await comes();
    second.endpoint.asked.shift().resolve(delivery("a"));
    await turn();
    second.endpoint.asked.shift().resolve(delivery("b"));
    assert.deepEqual(await two, delivery("b"));
  });

  test("a subscription survives the store owner's endpoint closing, and ends when cancelled", async () => {
    const { taken, comes, goes } = subscription();
    const reading = taken.next();
    const first = await comes();
    first.endpoint.asked.shift().resolve(undefined);
    await turn();
    goes();
    const second = await comes();
    assert.equal(second.endpoint.asked[0].operation, "next");
    const cancelled = taken.cancel();
    second.endpoint.asked.shift().resolve(undefined);
    assert.equal(await reading, undefined);
    assert.deepEqual(await second.endpoint.calls(), ["unsubscribe [1]"]);
    second.endpoint.asked.shift().resolve(undefined);
    await cancelled;
  });

  test("cancelling a subscription that is waiting for a new store owner ends it immediately", async () => {
    const { taken, comes, goes } = subscription();
    const reading = taken.next();
    await comes();
    goes();
    await turn();
    await taken.cancel();
    assert.equal(await reading, undefined);
  });

  /** A minimal `EndpointClient` for reading messages. `read` supplies the deliveries. */
  const clientOver = (read) => {
    const { rpc } = connectTo(new Owner(read));
    let held;
    return {
      log: new Log({}),
      closed: new Promise(() => {}),
      subscribe() {
        if (held !== undefined) throw new ConclaveError("already-listening", "messages are already being read");
        const subscription = new TabSubscription(
          async () => rpc,
          () => {
            if (held === subscription) held = undefined;
          },
        );
        return (held = subscription);
      },
    };
  };

  /** A fake endpoint that allows one subscriber and subscribes asynchronously. */
  class Owner {
    #read;
    #count = 0;
    #subscriber;
    constructor(read) {
      this.#read = read;
    }
    async call(operation, args) {
      await turn();
      const [subscription] = args;
      if (operation === "next") return subscription === this.#subscriber ? this.#read(subscription) : undefined;
      if (operation === "unsubscribe" && subscription === this.#subscriber) this.#subscriber = undefined;
      if (operation !== "subscribe") return undefined;
      if (this.#subscriber !== undefined)
        throw new ConclaveError("already-listening", "messages are already being read");
      return (this.#subscriber = ++this.#count);
    }
  }

  test("a DeliveryIterator aborted while subscribing does not block the next iterator", async () => {
    const client = clientOver(() => delivery("a"));
    const controller = new AbortController();
    const first = new DeliveryIterator(client, controller).next();
    controller.abort();
    const { value } = await new DeliveryIterator(client).next();
    assert.equal(value.message.postId, "a");
    assert.deepEqual(await first, { done: true, value: undefined });
  });

  test("a DeliveryIterator that failed does not block the next iterator", async () => {
    const client = clientOver((subscription) => {
      if (subscription === 1) throw new ConclaveError("unknown", "a stored message does not decode");
      return delivery("a");
    });
    await assert.rejects(new DeliveryIterator(client).next(), { code: "unknown" });
    assert.equal((await new DeliveryIterator(client).next()).value.message.postId, "a");
  });

  test("Broadcast and DeliveryIterator remove their abort listeners when iteration ends", async () => {
    const { signal } = new AbortController();
    await new Broadcast().subscribe([], signal).return();
    await new DeliveryIterator(clientOver(), { signal }).return();
    assert.deepEqual(getEventListeners(signal, "abort"), []);
  });
});
