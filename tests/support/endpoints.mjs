// Runs several agents in one page, using the client package directly instead of the demo.

/** @import { Browser, BrowserContext, Page } from "playwright-core" */
/** @import { Address, EndpointEvent, EndpointOptions } from "/client/index.js" */
/** @import { RecordedAgent } from "./globals.js" */
import { collectErrors } from "./browser.mjs";
import { storesInPage } from "./stores.mjs";
import { DEFAULT_DEADLINE_MS, until } from "./until.mjs";

/**
 * Sets up the test globals before a page's own scripts run. `window.agents` records the endpoints and their deliveries,
 * and `window.commits` counts each store's durable commits.
 *
 * Once a store reaches its commit count in `window.stops`, that commit's `complete` event is hidden from the page,
 * which simulates the page being killed right after the commit.
 */
function prepare() {
  window.agents = {};
  window.commits = {};
  window.stops = {};
  window.hasStopped = (name) => (window.commits[name] ?? 0) >= (window.stops[name] ?? Infinity);
  window.waiting = {};
  const begin = IDBDatabase.prototype.transaction;
  IDBDatabase.prototype.transaction = function transaction(stores, mode, options) {
    const { name } = this;
    const begun = begin.call(this, stores, mode, options);
    if (mode === "readwrite" && options?.durability === "strict") {
      begun.addEventListener("complete", (event) => {
        window.commits[name] = (window.commits[name] ?? 0) + 1;
        if (!window.hasStopped(name)) return;
        event.stopImmediatePropagation();
        for (const tell of window.waiting[name] ?? []) tell([]);
      });
    }
    return begun;
  };
}

/** A browser page that runs several agents. Each agent's store is named after the agent. */
export class EndpointPage {
  /**
   * Opens a page in a new browser profile.
   * @param {Browser} browser @param {string} url @param {{ before?: (page: EndpointPage) => unknown }} [options]
   */
  static async open(browser, url, { before } = {}) {
    const context = await browser.newContext();
    await context.addInitScript(prepare);
    const page = await context.newPage();
    page.setDefaultTimeout(2 * DEFAULT_DEADLINE_MS);
    const opened = new EndpointPage(context, page, url);
    await before?.(opened);
    await opened.load();
    return opened;
  }

  /** @param {BrowserContext} context @param {Page} page @param {string} url */
  constructor(context, page, url) {
    this.context = context;
    this.page = page;
    this.url = url;
    this.evaluate = page.evaluate.bind(page);
    this.said = collectErrors(page, "page");
  }

  /** Loads a page without scripts from the deployment's origin. */
  load() {
    return this.page.goto(`${this.url}/favicon.svg`);
  }

  /**
   * Opens agents, records and acknowledges their deliveries, and records their events.
   * @param {...string} names
   */
  join(...names) {
    return this.joinWith({}, ...names);
  }

  /**
   * Like `join`, with more options for `Endpoint.open`.
   * @param {Partial<EndpointOptions>} options @param {...string} names
   */
  joinWith(options, ...names) {
    return this.page.evaluate(
      async ([all, more]) => {
        const { Endpoint } = await import("/client/index.js");
        await Promise.all(
          all.map(async (name) => {
            // Run the endpoint in the page itself, because `prepare` and the test clock do not affect web workers.
            const endpoint = await Endpoint.open({
              url: location.origin,
              name,
              storageName: name,
              worker: false,
              ...more,
            });
            /** @type {RecordedAgent} */
            const agent = { endpoint, taken: [], contactStatuses: [], events: [], sent: [], ended: undefined };
            window.agents[name] = agent;
            void endpoint.closed.then((failure) => (agent.ended = failure?.code ?? "closed"));
            void (async () => {
              for await (const { message, contactStatus, acknowledge } of endpoint.messages()) {
                // Ignore deliveries after `leave`.
                if (window.isLeft) return;
                const taken = { postId: message.postId, isAcknowledged: false };
                agent.taken.push(taken);
                agent.contactStatuses.push(contactStatus);
                await acknowledge();
                taken.isAcknowledged = true;
              }
            })().catch(() => undefined);
            void (async () => {
              for await (const event of endpoint.events()) agent.events.push(event);
            })();
          }),
        );
      },
      /** @type {const} */ ([names, options]),
    );
  }

  /**
   * Calls a method on an agent's endpoint. If the call fails, the error is rethrown with its `code` preserved.
   * @param {string} name @param {string} method @param {...unknown} args
   */
  async call(name, method, ...args) {
    const { result, code, message } = await this.page.evaluate(
      ([of, called, given]) => {
        const { endpoint } = window.agents[of];
        /** @type {Promise<unknown>} */
        const calling = Reflect.get(endpoint, called).apply(endpoint, given);
        return calling.then(
          (result) => ({ result, code: undefined, message: undefined }),
          ({ code, message }) => ({ result: undefined, code, message }),
        );
      },
      /** @type {const} */ ([name, method, args]),
    );
    if (message !== undefined) throw Object.assign(new Error(message), { code });
    return result;
  }

  /** Stops all scripts by reloading the page. Returns each agent's deliveries. */
  async leave() {
    const taken = await this.page.evaluate(() => {
      window.isLeft = true;
      return Object.fromEntries(Object.entries(window.agents).map(([name, agent]) => [name, agent.taken]));
    });
    await this.load();
    return taken;
  }

  /**
   * Makes each store simulate a crash after the given number of further commits. Entries are `[name, commits]`.
   * @param {[string, number][]} stores
   */
  stop(stores) {
    return this.page.evaluate((all) => {
      for (const [name, commits] of all) window.stops[name] = (window.commits[name] ?? 0) + commits;
    }, stores);
  }

  /**
   * Cancels the simulated crashes scheduled by `stop` that have not happened yet, and returns the names of the stores
   * that have already crashed.
   */
  cancelStops() {
    return this.page.evaluate(() => {
      const reached = Object.entries(window.stops).filter(([name]) => window.hasStopped(name));
      window.stops = Object.fromEntries(reached);
      return Object.keys(window.stops);
    });
  }

  /** Returns each agent's state: whether its store has stopped, its sends, its deliveries and its post count. */
  pictures() {
    return this.page.evaluate(async () => {
      const pictures = await Promise.all(
        Object.entries(window.agents).map(async ([name, { endpoint, sent, taken, ended }]) => {
          // If the store stops during the call, the endpoint never responds, so race the call against the stop.
          /** @type {Promise<[]>} */
          const stops = new Promise((resolve) => (window.waiting[name] = [resolve]));
          const asks = window.hasStopped(name) || ended !== undefined ? [] : endpoint.conversations();
          const conversations = await Promise.race([asks, stops]);
          const posts = conversations.reduce((sum, conversation) => sum + conversation.posts, 0);
          return [name, { hasStopped: window.hasStopped(name), sent, taken, ended, posts }];
        }),
      );
      return Object.fromEntries(pictures);
    });
  }

  /**
   * Counts the agent's own posts in its store. The store must not be open.
   * @param {string} name @returns {Promise<number>}
   */
  async recorded(name) {
    await this.page.evaluate(storesInPage);
    const sequences = await this.page.evaluate((of) => window.stores.rows(of, "sequences"), name);
    return sequences.map((row) => JSON.parse(row)).find((row) => row.name === "intent")?.next ?? 0;
  }

  /**
   * Starts a send without waiting for it.
   * @param {string} name @param {Address} to @param {string} text
   */
  send(name, to, text) {
    return this.page.evaluate(
      ([from, address, content]) => {
        const { endpoint, sent } = window.agents[from];
        const place = sent.push("under way") - 1;
        void endpoint.send(address, content).then(
          () => (sent[place] = "sent"),
          (error) => (sent[place] = error.code),
        );
      },
      /** @type {const} */ ([name, to, text]),
    );
  }

  /**
   * Returns the record hashes in an agent's history of a conversation.
   * @param {string} name @param {Address} address
   */
  history(name, address) {
    return this.page.evaluate(
      async ([agent, of]) => {
        try {
          const { entries } = await window.agents[agent].endpoint.history(of, { limit: 1_000 });
          return entries.map(({ recordHash }) => recordHash);
        } catch {
          // The conversation does not exist in this agent's store yet.
          return [];
        }
      },
      /** @type {const} */ ([name, address]),
    );
  }

  /**
   * Returns an agent's deliveries, the outcomes of its sends, and the reason why its endpoint closed, if it has.
   * @param {string} name
   */
  agent(name) {
    return this.page.evaluate((of) => {
      const { taken, sent, ended } = window.agents[of];
      return { taken, sent, ended };
    }, name);
  }

  /**
   * Waits for the agent's first recorded event for which `passes(event, argument)` is true.
   * @template A @param {string} name @param {string} what
   * @param {(event: EndpointEvent, argument: A) => boolean} passes @param {A} [argument]
   */
  event(name, what, passes, argument) {
    return until(`${name} to tell ${what}`, () =>
      this.page.evaluate(
        ([of, source, given]) => {
          const test = new Function(`return (${source})`)();
          return window.agents[of].events.find((event) => test(event, given));
        },
        /** @type {const} */ ([name, passes.toString(), argument]),
      ),
    );
  }

  /**
   * Clears an agent's recorded events.
   * @param {string} name
   */
  forget(name) {
    return this.page.evaluate((of) => void (window.agents[of].events.length = 0), name);
  }

  /**
   * Closes all agents and removes all routes. The next test can then use the page, whose module is already compiled.
   */
  async clear() {
    await this.page.unrouteAll({ behavior: "ignoreErrors" });
    await this.page.evaluate(async () => {
      const agents = Object.values(window.agents);
      window.agents = {};
      await Promise.all(agents.map(({ endpoint }) => endpoint.close()));
    });
  }

  close() {
    return this.context.close();
  }
}
