// @ts-nocheck
// A browser profile whose service worker receives push messages. Chromium cannot reach its real push service in tests,
// so the page subscribes to a local one and the payloads are delivered through DevTools.

import { chromium } from "playwright-core";
import { LAUNCH_OPTIONS } from "./browser.mjs";
import { DEFAULT_DEADLINE_MS, until } from "./until.mjs";
import { decode } from "./wire.mjs";

/** The length of the header that precedes a gRPC-Web message. */
const FRAME_HEADER_BYTES = 5;

/** Returns whether `request` adds a push subscription for a conversation, whose topic starts with the byte 0. */
function subscribesToConversation(request) {
  if (!request.url().endsWith("/UpdateSubscriptions")) return false;
  const body = request.postDataBuffer().subarray(FRAME_HEADER_BYTES);
  return decode("xmtp.backend.v1.UpdateSubscriptionsRequest", body).adds.some(({ topic }) => topic[0] === 0);
}

export class NotifiedDevice {
  #origin;
  #subscription;
  #devtools;
  #registrationId;
  #worker;
  /** The number of push payloads that arrived before `goAway` was called. They are never delivered. */
  #skipped = 0;
  #delivered = 0;

  /**
   * Launches a separate browser with a persistent profile in `folder`, because neither private profiles nor the
   * headless shell support notifications.
   */
  static async launch(folder, origin, pushService) {
    const options = { ...LAUNCH_OPTIONS, baseURL: origin, permissions: ["notifications"] };
    const device = new NotifiedDevice(await chromium.launchPersistentContext(folder, options), origin, pushService);
    await device.#prepare();
    return device;
  }

  constructor(context, origin, pushService) {
    this.context = context;
    this.#origin = origin;
    this.#subscription = pushService.subscription();
  }

  async #prepare() {
    const { context } = this;
    context.setDefaultTimeout(2 * DEFAULT_DEADLINE_MS);
    await context.addInitScript(({ endpoint, keys }) => {
      const getKey = (name) => Uint8Array.fromBase64(keys[name], { alphabet: "base64url" }).buffer;
      if (isSecureContext) PushManager.prototype.subscribe = async () => ({ endpoint, getKey });
    }, this.#subscription.toJSON());
    this.#devtools = await context.newCDPSession(context.pages()[0]);
    this.#devtools.on(
      "ServiceWorker.workerVersionUpdated",
      ({ versions }) => (this.#registrationId ??= versions[0]?.registrationId),
    );
    await this.#devtools.send("ServiceWorker.enable");
  }

  /**
   * Runs `join`, which makes `page` start or accept a conversation, and waits for its push subscription. The page
   * subscribes in the background, so closing it any earlier would leave the device without pushes.
   */
  async subscribeBy(page, join) {
    await Promise.all([page.waitForResponse((response) => subscribesToConversation(response.request())), join()]);
  }

  /** Closes the app's page, which must have enabled push. */
  async goAway(page) {
    await page.close();
    [this.#worker] = this.context.serviceWorkers();
    await this.#worker.evaluate((endpoint) => {
      // Stub the subscription here too, because the init script does not run in the service worker. Without a
      // subscription, each push would try to contact the real push service for up to 20 seconds.
      PushManager.prototype.getSubscription = async () => ({ endpoint });
      // Chromium drops a notification if notifications are listed while it is being shown. Count the finished push
      // events, so that `pushUntil` can wait for all of them before listing.
      const { waitUntil } = ExtendableEvent.prototype;
      self.endedPushes = 0;
      PushEvent.prototype.waitUntil = function (work) {
        const count = () => (self.endedPushes += 1);
        waitUntil.call(this, work.finally(count));
      };
    }, this.#subscription.toJSON().endpoint);
    this.#skipped = this.#subscription.payloads.length;
    this.#delivered = 0;
  }

  /**
   * Delivers push messages until `find` returns a truthy value, and resolves with that value. `find` receives the
   * displayed notifications, each as `{ text, link }`.
   */
  pushUntil(what, find) {
    const probe = async () => {
      for (const payload of this.#subscription.payloads.slice(this.#skipped + this.#delivered)) {
        const push = { origin: this.#origin, registrationId: this.#registrationId, data: JSON.stringify(payload) };
        await this.#devtools.send("ServiceWorker.deliverPushMessage", push);
        this.#delivered += 1;
      }
      const ended = await this.#worker.evaluate(() => self.endedPushes);
      return ended === this.#delivered && find(await this.#shown());
    };
    return until(what, probe, 2 * DEFAULT_DEADLINE_MS, 200);
  }

  #shown() {
    return this.#worker.evaluate(async () => {
      const all = await self.registration.getNotifications();
      return all.map(({ title, body, data }) => ({ text: `${title}: ${body}`, link: data.navigate }));
    });
  }
}
