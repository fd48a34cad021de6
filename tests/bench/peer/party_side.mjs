// The baseline's side of the comparison. `sides.mjs` describes the interface.

import { randomUUID } from "node:crypto";
import path from "node:path";
import { expectStatusOk } from "../../support/counting/requests.mjs";
import { HttpClient, Socket } from "./connections.mjs";
import { Runtime } from "./runtime.mjs";

const ACKNOWLEDGMENT = Buffer.from('{"ack":');
const isAcknowledgment = (bytes) => ACKNOWLEDGMENT.equals(bytes.subarray(0, ACKNOWLEDGMENT.length));

export async function partySide() {
  const runtime = await Runtime.prepare({
    entry: path.join(import.meta.dirname, "party_worker.js"),
    settings: {
      vars: {},
      durable_objects: { bindings: [{ name: "Log", class_name: "Log" }] },
      migrations: [{ new_sqlite_classes: ["Log"] }],
    },
  });
  return {
    runtime,
    newTopic: () => `/parties/log/${randomUUID()}`,
    newUser: async () => undefined,
    connect: (room) => connect(runtime.port, room),
  };
}

async function connect(port, room) {
  const socket = await Socket.open(port, room, isAcknowledgment);
  const http = new HttpClient(port);
  return {
    async publish(text) {
      socket.send(text);
      await socket.responses.next();
    },
    nextDelivery: () => socket.stream.next(),
    async readPage() {
      const response = await http.post(`${room}?after=0`, {}, Buffer.alloc(0));
      expectStatusOk(response);
      return Buffer.concat(response.body);
    },
    close() {
      socket.close();
      http.close();
    },
  };
}
