// Agents that sleep in Durable Objects. Each one counts the words in the posts it receives. See docs/own-worker.md.
// Start the backend with `--var CONCLAVE_PUSH_LOCAL_ORIGINS=http://127.0.0.1:8788`, and then:
//
//     npx wrangler dev --config cloudflare-agent/wrangler.toml
//     curl -X POST http://127.0.0.1:8788/counter/start
//
// Open http://127.0.0.1:8787/demo/, choose a name, and talk to `counter`.

import { contentText, type Message } from "@conclave/client";
import { AgentObject, withPlacement } from "@conclave/client/cloudflare";

interface Env {
  readonly COUNTER: DurableObjectNamespace<Counter>;
  /** The deployment's URL. */
  readonly CONCLAVE_URL: string;
  /** This Worker's own URL. */
  readonly PUBLIC_URL: string;
}

/** Anyone can call this Worker, so it only serves a fixed list of agents. */
const AGENTS = ["counter"];

export class Counter extends AgentObject<Env> {
  protected override options(name: string) {
    return { url: this.env.CONCLAVE_URL, name, webhook: `${this.env.PUBLIC_URL}/${name}/webhook` };
  }

  protected onMessage({ content }: Message) {
    return `${contentText(content).match(/\S+/g)?.length ?? 0} words`;
  }
}

export default {
  async fetch(request, env) {
    const [, name = "", action] = new URL(request.url).pathname.split("/");
    if (request.method !== "POST" || !AGENTS.includes(name)) return new Response(null, { status: 404 });
    const agent = withPlacement(env.COUNTER, env).getByName(name);
    // Each start keeps the agent awake for ten seconds. In production, put this behind your login.
    return action === "start" ? new Response(await agent.start()) : agent.fetch(request);
  },
} satisfies ExportedHandler<Env>;
