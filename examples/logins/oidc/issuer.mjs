// An OpenID Connect issuer for local development. Run `node issuer.mjs ISSUER APP`, where both arguments are origins.
// Its sign-in form accepts any name and password.

import { generateKeyPairSync } from "node:crypto";
import Provider from "oidc-provider";

const TOKEN_SECONDS = 300;

const [issuer = "http://127.0.0.1:8790", app = "http://127.0.0.1:8787"] = process.argv.slice(2);
const { privateKey } = generateKeyPairSync("rsa", { modulusLength: 2048 });

const provider = new Provider(issuer, {
  jwks: { keys: [privateKey.export({ format: "jwk" })] },
  clients: [
    {
      client_id: "chat",
      token_endpoint_auth_method: "none",
      grant_types: ["authorization_code", "refresh_token"],
      redirect_uris: [`${app}/`],
    },
  ],
  clientBasedCORS: (_context, origin) => origin === app,
  issueRefreshToken: () => true,
  features: {
    // Without a resource indicator, the access token would not be a JSON Web Token.
    resourceIndicators: {
      defaultResource: () => `${app}/`,
      useGrantedResource: () => true,
      getResourceServerInfo: () => ({
        scope: "openid",
        audience: "chat-api",
        accessTokenFormat: "jwt",
        accessTokenTTL: TOKEN_SECONDS,
      }),
    },
  },
});

const { hostname, port } = new URL(issuer);
provider.listen(Number(port), hostname, () => console.log(`ready ${issuer}`));
