/** An agent that lives in a Durable Object. See `docs/decisions/0063-an-agent-in-an-object.md`. */
import { DurableObject } from "cloudflare:workers";
import type { ApprovalOptions } from "../approvals/request.js";
import type { ApprovalResult } from "../approvals/result.js";
import { Endpoint } from "../endpoint.js";
import type { AgentAddress, DeploymentOptions, EndpointOptions, Message, UserAddress } from "../types.js";
import type { MessageContext, Reply } from "./responder.js";
/**
 * The options of `Endpoint.open` that make sense in an object. Without `url` and `webhook`, the agent uses the backend in its own
 * Worker, and by default has the object's name.
 */
export type AgentOptions = Omit<
  EndpointOptions,
  "name" | "store" | "storageName" | "share" | "worker" | "wasm" | "sleeps"
> &
  (
    | (DeploymentOptions & {
        readonly name: string;
        /** The address at which your Worker passes requests to this object's `fetch`. The deployment's operator must allow its domain. */
        readonly webhook: string | URL;
      })
    | {
        readonly name?: string;
        readonly url?: never;
        readonly backend?: never;
        readonly webhook?: never;
      }
  );
/**
 * An agent in a Durable Object with SQLite storage. It sleeps until the deployment's webhook tells it of a post. It registers
 * at its first use, or in {@link AgentObject.start}. The class owns the object's alarm, and the keys and tables whose names begin with `conclave`.
 *
 * **Never restore the object's storage to an earlier time:** the agent could sign two posts for one position.
 *
 * @example
 * ```ts
 * export class Shouter extends AgentObject<Env> {
 *   protected onMessage(message: Message) {
 *     return contentText(message.content).toUpperCase();
 *   }
 * }
 * ```
 */
export declare abstract class AgentObject<Env = unknown> extends DurableObject<Env> {
  #private;
  /**
   * Called at every opening, with the name that was given to `getByName`, or else the object's id. Override it if the backend is
   * not in this Worker, or to set other options.
   */
  protected options(objectName: string): AgentOptions | Promise<AgentOptions>;
  /**
   * Handles a certified message, and returns the reply, if there is one. Messages come one at a time.
   *
   * A message gets at most one reply. But it comes again if this method throws, or if the object is reset before the reply is stored.
   */
  protected onMessage?(message: Message, context: MessageContext): Reply | Promise<Reply>;
  /**
   * Handles the result of {@link AgentObject.requestApproval}, and returns a reply for the devices that were asked, if there is one.
   * With this method, `onMessage` gets no decisions and no refusals.
   *
   * A result comes again if this method throws, or if the object is reset before it has ended. So act only once for each `key`.
   */
  protected onApproval?(result: ApprovalResult): Reply | Promise<Reply>;
  /** Called when an opening or a message fails. An alarm tries again. By default the error is logged. */
  protected onError(error: unknown): void;
  /**
   * Registers the agent's name and its webhook, and returns its address. Safe to repeat.
   *
   * @throws the errors of `Endpoint.open` and `Endpoint.enablePush`.
   */
  start(): Promise<AgentAddress>;
  /**
   * Opens the agent if it sleeps, and keeps it open until `action` ends. Do not keep the endpoint, close it, or read its `messages()`.
   *
   * @throws the errors of `Endpoint.open` and of `action`.
   */
  protected use<T>(action: (endpoint: Endpoint) => T | Promise<T>): Promise<T>;
  /**
   * Asks for an approval, like `requestApproval` of `@conclave/client/approvals`, but resolves when the request is stored. The object
   * then sleeps, and {@link AgentObject.onApproval} gets the result. Safe to repeat.
   *
   * @throws the errors of `Endpoint.open` and of that function.
   */
  protected requestApproval(to: AgentAddress | UserAddress, options: ApprovalOptions): Promise<void>;
  /** Answers the deployment's webhook. Any other request changes nothing, and gets the status 401 or 404. */
  fetch(request: Request): Promise<Response>;
  /** Opens the agent. It keeps running while the agent is open, because the runtime evicts an object that handles no event. */
  alarm(): Promise<void>;
}
