// The HTTP routes that the page uses to reach the assistant. Only signed-in users get this far.

import { assistants } from "./placement.ts";

export async function routeAssistant(request: Request, env: Env, _user: string): Promise<Response> {
  const assistant = assistants(env).getByName("assistant");
  switch (`${request.method} ${new URL(request.url).pathname}`) {
    // Nobody can write to the assistant until it has registered its name. `start` does that, and returns its address.
    case "POST /api/assistant":
      return Response.json(await assistant.start());
    default:
      return new Response(null, { status: 404 });
  }
}
