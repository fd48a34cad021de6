/**
 * The backend cannot reach into an agent's object, so `conclave operate` needs a route in the app's Worker to check the agent, and to
 * erase a user there. This is that route. `health.ts` and `erasure.ts` do the work.
 */
import { answerProgram, type Caller } from "./program_route.js";
import type { Answer } from "./rules/answer.js";
import { type Erasure, parseErasure } from "./rules/erasure.js";
import { bodyLabelOf, bodyOf, parametersOf, wrongMethod } from "./rules/request.js";

/** Released commands call these paths. */
const PATH = /^\/conclave\/approvals\/(erase|health)\/?$/;

/** The options of {@link routeOperator}. */
export interface RouteOperatorOptions {
  /**
   * Returns the agent that the operator may check and erase in, or `null`. `agent` is the object's name for `getByName`: never take it from the
   * request unchecked. The request has no body and no cookies. A `user` is refused. See {@link agentWithSecret}.
   */
  readonly authenticateOperator: (request: Request) => Caller | Promise<Caller>;
}

interface Agents {
  getByName(name: string): { conclaveErase(erasure: Erasure): Promise<Answer>; conclaveHealth(): Promise<Answer> };
}

/**
 * Lets `conclave operate` check an {@link AgentObject}, and erase a user's conversations from it. `agents` is the binding of its class.
 * Resolves with `null` for every other request, and has then not read its body.
 *
 * For an `ApprovalAgent`, call `routeApprovals` instead. It serves these calls too, and also lets the commands copy and delete receipts.
 *
 * @example
 * ```ts
 * const authenticateOperator = agentWithSecret("shouter", env.CONCLAVE_OPERATOR_TOKEN);
 * return (await routeOperator(request, env.Shouter, { authenticateOperator })) ?? myApp(request);
 * ```
 */
export async function routeOperator(
  request: Request,
  agents: { getByName(name: string): object },
  options: RouteOperatorOptions,
): Promise<Response | null> {
  const url = new URL(request.url);
  const call = PATH.exec(url.pathname)?.[1];
  if (call === undefined) return null;
  return answerProgram(request, {
    roles: [{ role: "operator", authenticate: options.authenticateOperator }],
    async answer(agent) {
      if (request.method !== (call === "health" ? "GET" : "POST")) throw wrongMethod(request.method, url);
      parametersOf(url);
      if (call === "health") return (agents as Agents).getByName(agent).conclaveHealth();
      const body = await bodyOf(request.body, bodyLabelOf(request.headers));
      const erasure = parseErasure(new Uint8Array(await body.arrayBuffer()));
      return (agents as Agents).getByName(agent).conclaveErase(erasure);
    },
  });
}
