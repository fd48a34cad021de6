// The HTTP routes that the page uses to reach the assistant. Only signed-in users get this far.

import { assistants } from "./placement.ts";
import { configuredModel } from "./provider.ts";

export async function routeAssistant(request: Request, env: Env, user: string): Promise<Response> {
  const assistant = assistants(env).getByName("assistant");
  const { pathname, searchParams } = new URL(request.url);
  // The hash of the user's post, which identifies the draft of its answer.
  const post = searchParams.get("post") ?? "";

  switch (`${request.method} ${pathname}`) {
    // Nobody can write to the assistant until it has registered its name. `start` does that, and returns its address.
    case "POST /api/assistant":
      return Response.json(await assistant.start());
    case "GET /api/assistant/model":
      return Response.json({ isConfigured: configuredModel(env) !== undefined });
    case "GET /api/assistant/draft": {
      const text = await assistant.readDraft(post, user);
      // Proxies compress `text/plain`, and would hold the text back to do so.
      const headers = { "content-type": "application/octet-stream", "cache-control": "no-store" };
      return new Response(text, { status: text ? 200 : 204, headers });
    }
    case "POST /api/assistant/stop":
      await assistant.stopDraft(post, user);
      return new Response(null, { status: 204 });
    default:
      return new Response(null, { status: 404 });
  }
}
