// An OpenID provider on loopback. Any name logs in, with any password.
//
// usage: node provider.js PORT TOKEN_SECONDS CONSOLE_URL...
// The client `console` logs users in, and `service` and `signs` get tokens for themselves. The parameter `resource` chooses the
// audience of a token: urn:millrace by default.
import { generateKeyPairSync } from "node:crypto";
import Provider from "oidc-provider";

const [port, tokenSeconds, ...consoles] = process.argv.slice(2);
const key = generateKeyPairSync("rsa", { modulusLength: 2048 }).privateKey.export({ format: "jwk" });
const service = { grant_types: ["client_credentials"], redirect_uris: [], response_types: [] };
const provider = new Provider(`http://localhost:${port}`, {
  jwks: { keys: [key] },
  cookies: { keys: ["only for tests"] },
  scopes: ["openid", "offline_access", "kafka"],
  clients: [
    {
      client_id: "console",
      client_secret: "a secret: 100%",
      grant_types: ["authorization_code", "refresh_token"],
      redirect_uris: consoles.map((url) => `${url}/api/signed-in`),
      post_logout_redirect_uris: consoles.map((url) => `${url}/`),
    },
    { client_id: "service", client_secret: "secret", ...service },
    { client_id: "signs", client_secret: "a+b", ...service },
  ],
  pkce: { required: () => true },
  rotateRefreshToken: true,
  // The user `brief` gets no refresh token, so that session ends with its first access token.
  issueRefreshToken: (_context, _client, code) => code.accountId !== "brief",
  features: {
    clientCredentials: { enabled: true },
    revocation: { enabled: true },
    resourceIndicators: {
      defaultResource: () => "urn:millrace",
      useGrantedResource: () => true,
      getResourceServerInfo: (_context, audience) => ({
        audience,
        scope: "kafka",
        accessTokenFormat: "jwt",
        accessTokenTTL: +tokenSeconds,
      }),
    },
  },
});
provider.on("grant.success", (context) => console.log("granted", context.oidc.params.grant_type, context.oidc.params.scope));
provider.on("grant.revoked", () => console.log("revoked"));
provider.listen(port, "127.0.0.1", () => console.log("listening"));
