// A login for trying out: it gives a token of any sample account to whoever asks on this machine. NOT FOR PRODUCTION.

import { exportJWK, generateKeyPair, SignJWT } from "jose";
import { ACCOUNTS } from "./accounts.ts";
import { serve } from "./loopback.ts";

const ISSUER = "http://127.0.0.1:4311";

const { publicKey, privateKey } = await generateKeyPair("ES256");
const kid = crypto.randomUUID();

export const tokenOf = (user: string) =>
  new SignJWT({ iss: ISSUER, aud: "tracker", sub: user })
    .setProtectedHeader({ alg: "ES256", kid })
    .setExpirationTime("10 minutes")
    .sign(privateKey);

/** Serves the node the keys, and the page of this origin its tokens. */
export async function startLogin(origin: string) {
  const documents = new Map<string, object>([
    ["/.well-known/openid-configuration", { issuer: ISSUER, jwks_uri: `${ISSUER}/keys` }],
    ["/keys", { keys: [{ ...(await exportJWK(publicKey)), kid }] }],
  ]);
  await serve(ISSUER, async ({ pathname, searchParams }, _, response) => {
    response.setHeader("access-control-allow-origin", origin).setHeader("cache-control", "no-store");
    const user = searchParams.get("user") ?? "";
    if (documents.has(pathname)) response.end(JSON.stringify(documents.get(pathname)));
    else if (pathname === "/token" && ACCOUNTS.includes(user)) response.end(await tokenOf(user));
    else response.writeHead(404).end(`Expected /token?user= with one of ${ACCOUNTS.join(", ")}`);
  });
}
