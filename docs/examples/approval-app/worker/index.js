import { env } from "cloudflare:workers";
import { AgentObject } from "@conclave/client/cloudflare";
import { routeConclave } from "conclave/worker";

export { ConclaveEntrypoint, ConclaveRegistry, ConclaveSequencer, ConclaveShard } from "conclave/worker";

const QUOTE = `%PDF-1.4
1 0 obj <</Type/Catalog/Pages 2 0 R>> endobj
2 0 obj <</Type/Pages/Kids[3 0 R]/Count 1>> endobj
3 0 obj <</Type/Page/Parent 2 0 R/MediaBox[0 0 300 100]/Contents 4 0 R
/Resources<</Font<</F<</Type/Font/Subtype/Type1/BaseFont/Helvetica>>>>>>>> endobj
4 0 obj <</Length 55>> stream
BT /F 14 Tf 20 50 Td (3 office chairs: 1,240 EUR) Tj ET
endstream endobj
trailer <</Root 1 0 R>>
%%EOF`;

export class Shop extends AgentObject {
  order(user, orderId) {
    return this.requestApproval(`user:${user}`, {
      key: orderId,
      text: "Buy 3 office chairs for 1,240 EUR?",
      input: { quantity: 3, total: 1240, currency: "EUR" },
      files: [new File([QUOTE], "quote.pdf", { type: "application/pdf" })],
    });
  }

  onApproval({ key, outcome }) {
    console.log(`Order ${key}: ${outcome}`); // A real shop places an approved order here.
  }
}

// A STAND-IN login: it believes any address. Replace it and /api/login. No deploy uploads .dev.vars.
if (env.STAND_IN_LOGIN !== "local") throw new Error("Replace the login, or put STAND_IN_LOGIN=local into .dev.vars.");

function authenticate(request) {
  const user = request.headers.get("cookie")?.match(/(?:^|; )user=([^;]+)/)?.[1];
  return user ? { user: decodeURIComponent(user) } : null;
}

export default {
  async fetch(request, env, ctx) {
    const answer = await routeConclave(request, env, ctx, { authenticate });
    if (answer) return answer;
    const route = `${request.method} ${new URL(request.url).pathname}`;
    if (route === "POST /api/login") {
      const cookie = `user=${encodeURIComponent((await request.formData()).get("user"))}; Path=/; SameSite=Lax`;
      return new Response(null, { status: 303, headers: { location: "/", "set-cookie": cookie } });
    }
    const login = authenticate(request);
    if (route !== "POST /api/orders" || !login) return new Response(null, { status: 404 });
    await env.Shop.getByName("shop").order(login.user, crypto.randomUUID());
    return new Response(null, { status: 204 });
  },
};
