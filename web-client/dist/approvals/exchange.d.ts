import type { KeyedPost } from "../api/sending.js";
import type { Endpoint } from "../endpoint.js";
import type { AgentAddress, Content, Post } from "../types.js";
/** What has come of a question so far. */
export interface Progress<Response> {
  /** Whether the question is recorded. */
  readonly isAsked: boolean;
  /** The question's `hash`. It is known a moment after the question is recorded. */
  readonly hash: string | undefined;
  /** The other side's first certified response. Its later ones mean nothing. */
  readonly response: (Response & Pick<Post, "hash" | "postId">) | undefined;
  /** Whether the other side has announced a response, and none is certified. */
  readonly isAnnounced: boolean;
}
/** Use one call at a time. */
export declare class Exchange<Response extends object> {
  #private;
  /** `parse` gets the posts that respond to the question. It returns `undefined` for one that does not count. */
  constructor(endpoint: Endpoint, agent: AgentAddress, key: string, parse: (content: Content) => Response | undefined);
  /** Returns the question, if it is recorded. */
  find(): Promise<KeyedPost | undefined>;
  /** Records the question. Returns the one that the key has then, which another process may have recorded. */
  ask(content: Content, signal: AbortSignal): Promise<KeyedPost>;
  read(): Promise<Progress<Response>>;
}
/** Resolves, when the endpoint has ended, with the error that its reads throw from then on. */
export declare function closingOf(endpoint: Endpoint): Promise<Error>;
