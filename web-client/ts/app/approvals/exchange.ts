/**
 * One request-response exchange of `ask`: posts a question to one agent, and finds that agent's response.
 *
 * The question has an idempotency key, by which it is found again after a restart. The response is read from the history, so it is
 * not taken away from the app's `messages()`.
 */
import type { Endpoint, KeyedPost } from "../../endpoint/index.js";
import { readContent } from "../../rules/content/read.js";
import { ConclaveError } from "../../rules/errors.js";
import type { AgentAddress, Content, HistoryEntry, Post } from "../../rules/types.js";
import { storeOnce } from "../posts/store_once.js";

/** A response, with the post that carried it. */
type Posted<Response> = Response & Pick<Post, "hash" | "postId">;

/** Use one call at a time. */
export class Exchange<Response extends object> {
  readonly #endpoint: Endpoint;
  readonly #agent: AgentAddress;
  readonly #key: string;
  readonly #parse: (content: Content) => Response | undefined;
  #sent: KeyedPost | undefined;
  /** The certified question, and the number of posts that were read. */
  #certified: { readonly hash: string; read: number } | undefined;
  #response: Posted<Response> | undefined;
  #responsePost: HistoryEntry | undefined;

  /** `parse` gets the posts that respond to the question. It returns `undefined` for one that does not count. */
  constructor(endpoint: Endpoint, agent: AgentAddress, key: string, parse: (content: Content) => Response | undefined) {
    this.#endpoint = endpoint;
    this.#agent = agent;
    this.#key = key;
    this.#parse = parse;
  }

  /** Returns the question, if it is recorded. */
  async find(): Promise<KeyedPost | undefined> {
    return (this.#sent ??= await this.#endpoint.findSent(this.#agent, this.#key));
  }

  /** Records the question. Returns the one that the key has then, which another process may have recorded. */
  async ask(content: Content, signal: AbortSignal): Promise<KeyedPost> {
    return (this.#sent = await storeOnce(this.#endpoint, this.#agent, this.#key, content, signal));
  }

  /** Returns the other side's first certified response. Its later ones mean nothing. */
  async read(): Promise<Posted<Response> | undefined> {
    const { postId } = (await this.find()) ?? {};
    if (postId === undefined) return undefined;
    const isWaiting = this.#endpoint.state.posts.some(
      (post) => post.address === this.#agent && post.author !== this.#agent && post.postId === postId,
    );
    if (!isWaiting) await this.#readHistory(postId);
    return this.#response;
  }

  /** The post of the response that `read` has found. */
  get responsePost(): HistoryEntry | undefined {
    return this.#responsePost;
  }

  async #readHistory(postId: string): Promise<void> {
    const question = (this.#certified ??= await this.#locate(postId));
    if (question === undefined || this.#response !== undefined) return;
    for await (const post of this.#endpoint.history(this.#agent, { after: question.read })) {
      question.read += 1;
      this.#response = this.#responseIn(post, question.hash);
      if (this.#response !== undefined) return void (this.#responsePost = post);
    }
  }

  async #locate(postId: string) {
    const proof = await certifiedPost(this.#endpoint, this.#agent, postId);
    return proof && { hash: proof.hash, read: proof.position + 1 };
  }

  #responseIn({ author, content, hash, postId }: Post, question: string): Posted<Response> | undefined {
    if (author !== this.#agent) return undefined;
    const response = readContent(content).response?.question === question ? this.#parse(content) : undefined;
    return response && { ...response, hash, postId };
  }
}

/** Returns a post of the local agent, if it is certified. */
function certifiedPost(endpoint: Endpoint, agent: AgentAddress, postId: string) {
  return endpoint.proof(agent, postId, { author: endpoint.address }).catch((thrown: unknown) => {
    if (!(thrown instanceof ConclaveError && thrown.code === "not-found")) throw thrown;
    return undefined;
  });
}

/** Whether one post was refused, while the endpoint still works. */
export function isUnsent(thrown: unknown): thrown is ConclaveError {
  return thrown instanceof ConclaveError && thrown.code !== "closed" && thrown.code !== "persistence-failed";
}
