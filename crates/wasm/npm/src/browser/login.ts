// Tells the tokens of different users apart before a node has seen them. It grants nothing: the node checks each token.

/** An API key or a signed token, or a function that returns the current one. */
export type Token = string | (() => string | null | undefined | Promise<string | null | undefined>);

const KEY_PREFIX = "everview_";

/** A function that takes longer than so many milliseconds may be waiting for the next user to log in. */
const TOKEN_TIMEOUT_MS = 100;

/** Returns a text that is the same for all tokens of one login and is no secret, if the token has a known form. */
export function loginOf(token: unknown): string | undefined {
  if (typeof token !== "string") return undefined;
  if (token.startsWith(KEY_PREFIX))
    return String([...token].reduce((sum, letter) => (sum * 31 + letter.charCodeAt(0)) % 2 ** 32, 0));
  try {
    const { iss, sub } = JSON.parse(atob(token.split(".")[1].replaceAll("-", "+").replaceAll("_", "/")));
    return sub === undefined ? undefined : JSON.stringify([iss, sub]);
  } catch {
    return undefined;
  }
}

/** Resolves to the login of the current token, or to undefined if the token is late or has no known form. */
export function currentLogin(token: Token | undefined): Promise<string | undefined> {
  if (typeof token !== "function") return Promise.resolve(loginOf(token));
  const current = async () => loginOf(await token());
  return new Promise((resolve) => {
    const timer = setTimeout(resolve, TOKEN_TIMEOUT_MS, undefined);
    void current()
      .then(resolve, () => resolve(undefined))
      .then(() => clearTimeout(timer));
  });
}

/** Resolves to the current token, or to the error of its function in a form that can be posted to a worker. */
export function tokenOrError(token: Token | undefined): Promise<string | { code: string; message: string }> {
  const current = async () => String((typeof token === "function" ? await token() : token) ?? "");
  return current().catch((error) => ({
    code: String(error?.code ?? "failed"),
    message: String(error?.message ?? error),
  }));
}
