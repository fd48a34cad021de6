/**
 * One question in one direct conversation. It is posted under a key, and found again by that key after a restart. Responses are read
 * from the history, so they do not compete with `messages()`.
 */
import { record } from "../api/record.js";
import { readContent } from "../content/read.js";
import { HistoryError } from "../errors.js";
/** Use one call at a time. */
export class Exchange {
  #endpoint;
  #agent;
  #key;
  #parse;
  #sent;
  /** The certified question, and the number of posts that were read. */
  #certified;
  #response;
  /** `parse` gets the posts that respond to the question. It returns `undefined` for one that does not count. */
  constructor(endpoint, agent, key, parse) {
    this.#endpoint = endpoint;
    this.#agent = agent;
    this.#key = key;
    this.#parse = parse;
  }
  /** Returns the question, if it is recorded. */
  async find() {
    return (this.#sent ??= await this.#endpoint.findSent(this.#agent, this.#key));
  }
  /** Records the question. Returns the one that the key has then, which another process may have recorded. */
  async ask(content, signal) {
    return (this.#sent = await record(this.#endpoint, this.#agent, this.#key, content, signal));
  }
  async read() {
    const { postId } = (await this.find()) ?? {};
    if (postId === undefined) return { isAsked: false, hash: undefined, response: undefined, isAnnounced: false };
    // Before the history: a post that is certified in between is then found twice, and not lost.
    const unfinished = this.#endpoint.state.posts.filter(({ address }) => address === this.#agent);
    const waiting = unfinished.find((post) => post.author !== this.#agent && post.postId === postId);
    if (waiting === undefined) await this.#readHistory(postId);
    const [hash, response] = [waiting?.hash ?? this.#certified?.hash, this.#response];
    const isAnnounced = response === undefined && unfinished.some((post) => this.#responseIn(post, hash));
    return { isAsked: true, hash, response, isAnnounced };
  }
  async #readHistory(postId) {
    const question = (this.#certified ??= await this.#locate(postId));
    if (question === undefined || this.#response !== undefined) return;
    for await (const post of this.#endpoint.history(this.#agent, { after: question.read })) {
      question.read += 1;
      this.#response = this.#responseIn(post, question.hash);
      if (this.#response !== undefined) return;
    }
  }
  async #locate(postId) {
    const proof = await certifiedPost(this.#endpoint, this.#agent, postId);
    return proof && { hash: proof.hash, read: proof.position + 1 };
  }
  #responseIn({ author, content, hash, postId }, question) {
    if (author !== this.#agent || question === undefined) return undefined;
    const response = readContent(content).response?.question === question ? this.#parse(content) : undefined;
    return response && { ...response, hash, postId };
  }
}
/** Returns a post of the local agent, if it is certified. */
function certifiedPost(endpoint, agent, postId) {
  return endpoint.proof(agent, postId, { author: endpoint.address }).catch((thrown) => {
    if (!(thrown instanceof HistoryError && thrown.code === "not-found")) throw thrown;
    return undefined;
  });
}
/** Resolves, when the endpoint has ended, with the error that its reads throw from then on. */
export async function closingOf(endpoint) {
  return (await endpoint.closed) ?? new HistoryError("persistence-failed", "the endpoint is closed");
}
