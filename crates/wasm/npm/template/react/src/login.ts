// Knows who is signed in: the owner of an API key or, in development, a trial user with any name.
//
// For an identity provider, let `useLogin` return its user and its token, and call it in `signIn` and `signOut`.

import { trialToken } from "everview/trial";
import { useMemo, useSyncExternalStore } from "react";

export interface Login {
  user: string;
  /** A function is called before each request, so it can renew a token. */
  token: string | (() => Promise<string>);
}

export const HAS_TRIAL_USERS = import.meta.env.MODE !== "production";

// Projects on one port share the browser's storage. The prefix keeps them apart.
const STORAGE_KEY = "PROJECT_ID/login";

/** Returns the same object until somebody signs in or out, in any tab. */
export function useLogin(): Login | undefined {
  const stored = useSyncExternalStore(subscribe, () => localStorage.getItem(STORAGE_KEY));
  return useMemo(() => {
    if (!stored) return undefined;
    const { user, credential } = JSON.parse(stored);
    return { user, token: tokenOf(credential) };
  }, [stored]);
}

/** Asks the node whose key this is. Throws if it is nobody's. */
export async function signIn(credential: string): Promise<void> {
  const token = tokenOf(credential);
  const authorization = `Bearer ${typeof token === "string" ? encodeURIComponent(token) : await token()}`;
  const response = await fetch("/everview/cluster", { headers: { authorization } });
  const user = response.headers.get("everview-user");
  if (!user) throw new Error(response.status === 401 ? "This key is not valid." : "The server is not available.");
  localStorage.setItem(STORAGE_KEY, JSON.stringify({ user: decodeURIComponent(user), credential }));
  // The browser tells only the other tabs.
  dispatchEvent(new Event("storage"));
}

export function signOut(): void {
  localStorage.removeItem(STORAGE_KEY);
  dispatchEvent(new Event("storage"));
}

function tokenOf(credential: string): Login["token"] {
  return HAS_TRIAL_USERS && !credential.startsWith("everview_") ? trialToken(credential) : credential;
}

function subscribe(onChange: () => void): () => void {
  addEventListener("storage", onChange);
  return () => removeEventListener("storage", onChange);
}
