// Logs trial users in. In production, the library of your login service takes this place.

import { trialToken } from "everview/trial";

/** Each tab has its own user, so that two can be tried side by side. It is empty before the login. */
export const user = sessionStorage.getItem("user") ?? "";

export function switchTo(account: string) {
  sessionStorage.setItem("user", account);
  location.replace("/");
}

export const token = trialToken(user);
