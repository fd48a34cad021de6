// Tests values passed between an app and the package: message content in both directions, and objects wrapped in a
// `Proxy`.

import assert from "node:assert/strict";
import fs from "node:fs";
import path from "node:path";
import { describe, test } from "node:test";
import { groupId, privateMessage } from "../support/envelopes.mjs";
import { root } from "../support/project.mjs";
import { inBrowser } from "../support/suite.mjs";

const VUE = fs.readFileSync(path.join(root, "node_modules/@vue/reactivity/dist/reactivity.esm-browser.prod.js"));

describe("values passed between an app and the package", () => {
  const suite = inBrowser();

  const inPage = async (work, argument) => {
    const page = await suite.browser.newPage();
    await page.route("**/vue.js", (route) => route.fulfill({ contentType: "text/javascript", body: VUE }));
    await page.goto(`${suite.deployment.url}/favicon.svg`);
    return page.evaluate(work, argument);
  };

  // CONV-B07
  test("unusual JSON content round-trips through every read API, and send() rejects a Map", async () => {
    const value = {
      keys: { PROTO: { a: 1 }, constructor: 1, toJSON: 2, then: 3, "": 4, 10: 5, 9: 6, "😀": 7, "\uffff": 8 },
      numbers: [0.1 + 0.2, 2 ** 53 - 1, 1e21, 5e-324, Number.MAX_VALUE],
      large: [2 ** 53, 2 ** 60, -(2 ** 63), 2 ** 64].map((number) => `NUMBER${number}`),
      texts: ["\ufeffa", "\0\n\r\u2028", "e\u0301", '"recordCore":'],
      serde: [{ "$serde_json::private::RawValue": "1" }, { "$serde_json::private::Number": "1" }],
    };
    const given = JSON.stringify([{ type: "data", value }]);
    const { rejection, ...readers } = JSON.parse(
      await inPage(async (json) => {
        const { Endpoint } = await import("/client/index.js");
        const { verify } = await import("/client/verify.js");
        const open = (name) => Endpoint.open({ url: location.origin, name });
        const [writer, owner] = await Promise.all(["writer", "reader"].map(open));
        // A second endpoint for the same agent forwards its calls to the first, as a second tab would.
        const tab = await open("reader");
        const rejection = await writer
          .send(tab.address, [{ type: "data", value: new Map() }])
          .catch(({ code }) => code);
        // Another implementation may send the key `__proto__` or a very large integer. Patch `JSON.stringify` to get
        // them past the validation in `send`.
        const { stringify } = JSON;
        JSON.stringify = (any, ...rest) =>
          stringify(any === "PROTO" ? "__proto__" : any, ...rest)?.replace(/^"NUMBER(.*)"$/, "$1");
        const events = tab.events();
        const { postId } = await writer.send(tab.address, JSON.parse(json));
        let event;
        for await (event of events) if (event.kind === "post") break;
        return stringify({
          rejection,
          event,
          message: (await tab.messages().next()).value.message,
          history: (await owner.history(writer.address)).entries[0],
          historyInTab: (await tab.history(writer.address)).entries[0],
          signed: JSON.parse((await tab.proof(writer.address, postId)).recordCore).action.postIntent,
          verified: (await verify(await tab.export(writer.address), await tab.registryKey())).posts[0],
        });
      }, given),
    );
    assert.equal(rejection, "content-invalid");
    assert.equal(Object.keys(readers).length, 6);
    for (const [name, { content }] of Object.entries(readers)) {
      assert.deepEqual(content, JSON.parse(given.replace("PROTO", "__proto__").replace(/"NUMBER(.*?)"/g, "$1")), name);
    }
  });

  for (const kind of ["vue", "plain"]) {
    test(`the package's objects and arguments work when wrapped in a ${kind} proxy`, async () => {
      const seen = await inPage(
        async ([kind, bytes]) => {
          const { Endpoint } = await import("/client/index.js");
          const { Backend, topics } = await import("/client/backend.js");
          const { verify } = await import("/client/verify.js");
          const { ref } = await import("/vue.js");
          const wrap = (value) => (kind === "vue" ? ref(value).value : new Proxy(value, {}));
          const first = async (values) => {
            for await (const value of wrap(values)) return wrap(value);
          };
          const url = location.origin;
          const { signal } = new AbortController();

          const backend = wrap(await Backend.connect(wrap({ url, signal })));
          const envelope = wrap({ kind: "group-message", data: new Uint8Array(bytes) });
          await backend.publish(wrap([envelope]));
          const wanted = wrap([{ topic: topics.of(envelope), after: 0n }]);

          const alice = wrap(await Endpoint.open(wrap({ backend, name: `${kind}-alice` })));
          const registryKey = wrap(await alice.registryKey());
          const bob = wrap(
            await Endpoint.open(wrap({ url, name: `${kind}-bob`, registryKey, headers: {}, worker: "dedicated" })),
          );
          const { postId } = await alice.send(bob.address, wrap([{ type: "text", text: "hi" }]), wrap({ signal }));
          const delivery = await first(bob.messages(wrap({ signal })));
          await delivery.acknowledge();
          const options = wrap({ after: 0 });
          const history = wrap(alice.history(bob.address, options));
          options.after = 1;
          const result = {
            envelopes: [await first(backend.query(wanted)), await first(backend.subscribe(wanted))].map(
              (one) => one.envelope.kind,
            ),
            texts: [delivery.message, (await history).entries[0], await first(history)].map(
              ({ content }) => content[0].text,
            ),
            roles: [alice.state.role, (await first(alice.events())).role],
            votes: wrap(await alice.proof(bob.address, postId)).votes.size,
            signaturesValid: (await verify(await alice.export(bob.address), registryKey, wrap({ signal })))
              .signaturesValid,
          };
          backend.clearStatistics();
          await Promise.all([alice.close(), bob[Symbol.asyncDispose](), alice.closed, bob.closed]);
          backend.close();
          return result;
        },
        [kind, [...privateMessage(groupId(), new Uint8Array(8))]],
      );
      assert.deepEqual(seen, {
        envelopes: ["group-message", "group-message"],
        texts: ["hi", "hi", "hi"],
        roles: ["owner", "owner"],
        votes: 2,
        signaturesValid: true,
      });
    });
  }
});
