// The client of the trial login. In production, the library of your login service takes its place.

const ISSUER = "http://127.0.0.1:4311";

/** Each tab has its own user, so that two can be tried side by side. It is empty before the login. */
export const user = sessionStorage.getItem("user") ?? "";

export function switchTo(account: string) {
  sessionStorage.setItem("user", account);
  location.replace("/");
}

let current = { token: "", renewAt: 0 };

export async function token() {
  if (Date.now() >= current.renewAt) {
    const response = await fetch(`${ISSUER}/token?${new URLSearchParams({ user })}`);
    if (!response.ok) throw new Error(await response.text());
    current = { token: await response.text(), renewAt: Date.now() + 5_000 };
  }
  return current.token;
}
