import { userOf } from "./session.ts";

export default {
  async fetch(request, env, ctx) {
    const { pathname } = new URL(request.url);
    if (pathname === "/api/me") return Response.json(await userOf(request));
    if (pathname === "/api/logout") return new Response(null, { headers: { "set-cookie": "session=; Path=/" } });
    if (pathname !== "/api/login") return new Response(null, { status: 404 });
    const cookie = `session=${new URLSearchParams(await request.text()).get("user")}; Path=/; HttpOnly`;
    return new Response(null, { status: 303, headers: { location: "/", "set-cookie": cookie } });
  },
} satisfies ExportedHandler<object>;
