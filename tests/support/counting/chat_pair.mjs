// Two users with `<Chat>`, one of whom writes to the other with real key presses and clicks, as a person does.

/** @import { Relay } from "../relay.mjs" */
/** @import { Tab } from "./tab.mjs" */
import { until } from "../until.mjs";
import { countTrips, waitForQuietLinks } from "./lockstep.mjs";

/** The budget for round trips from sending a typed post until the reader's `<Chat>` shows it, after any pause. */
export const TYPED_POST_TRIPS = 1;

/** The ways to send a draft. */
export const SEND_ACTIONS = {
  "pressing Enter": (/** @type {Tab} */ { page }) => page.keyboard.press("Enter"),
  "clicking Send": (/** @type {Tab} */ { page }) => page.locator(".conclave-field > .conclave-primary").click(),
};

export class ChatPair {
  #relays;
  #posts = 0;

  /**
   * Both tabs must have loaded the chat page, and reach the deployment through `relays`.
   * @param {Tab} author @param {Tab} reader @param {Relay[]} relays
   */
  constructor(author, reader, relays) {
    this.author = author;
    this.reader = reader;
    this.#relays = relays;
  }

  /** Starts the conversation, and opens it in both tabs. */
  async begin() {
    const authorAddress = await this.author.call("address");
    const readerAddress = await this.reader.call("address");
    await this.reader.call("accept", authorAddress);
    await this.author.call("begin", readerAddress);
    await until("the author's line", () => this.author.call("select", readerAddress));
    await until("the reader's line", () => this.reader.call("select", authorAddress));
    await until("the first post to be read", () => this.reader.call("hasRead", "Hello"));
  }

  /** Types a new draft, and returns its text once the work that typing started, such as a login check, has finished. */
  async type() {
    const text = `Post ${(this.#posts += 1)}.`;
    await this.reader.call("expect", text);
    await this.author.page.locator(".conclave-field > textarea").pressSequentially(text);
    await waitForQuietLinks(this.#relays);
    return text;
  }

  /**
   * Sends the draft `text` with `send`, one of `SEND_ACTIONS`. Returns the round trips until the reader shows it, in
   * the format of `countTrips`.
   * @param {string} text @param {(author: Tab) => Promise<void>} send
   */
  async countTrips(text, send) {
    const trips = await countTrips(
      this.#relays,
      () => send(this.author),
      () => this.reader.call("shownAt"),
    );
    await this.waitUntilRead(text);
    return trips;
  }

  /** @param {string} text */
  async waitUntilRead(text) {
    await until("the post to be read", () => this.reader.call("hasRead", text));
  }
}
