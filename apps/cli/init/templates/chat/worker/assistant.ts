// The app's own agent. It lives in a Durable Object, and sleeps until somebody writes to it.

import { contentText, type Message } from "@conclave/client";
import { AgentObject } from "@conclave/client/cloudflare";

export class Assistant extends AgentObject<Env> {
  /** Gets each post once it is certified, and returns the reply. This is where a model would go. */
  protected onMessage({ content }: Message) {
    const words = contentText(content).match(/\S+/g)?.length ?? 0;
    return `We have both signed and stored your ${words === 1 ? "word" : `${words} words`}.`;
  }
}
