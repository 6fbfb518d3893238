// The client of a signed-in user. It stores their events and unsent commands in the browser, so it works offline.

import { Everview } from "everview";
import { inspect } from "everview/devtools";
import { useEffect, useState } from "react";
import app from "../app.ts";
import type { Types } from "../everview-types.ts";
import type { Login } from "./login.ts";

export type Client = Everview<Types>;

const storageOf = (login: Login) => `PROJECT_ID/${login.user}`;

/** Opens a client for a login, and closes it when the login changes or the component goes. */
export function useClient(login: Login): { db?: Client; error?: Error } {
  const [state, setState] = useState<{ login: Login; db?: Client; error?: Error }>();
  useEffect(() => {
    let isActive = true;
    let db: Client | undefined;
    let stopInspecting: (() => void) | undefined;
    async function open() {
      db = await Everview.open<Types>({ app, keep: storageOf(login) });
      if (!isActive) return db.close();
      if (import.meta.env.DEV) stopInspecting = inspect(db);
      setState({ login, db });
      await db.follow("/everview", { token: login.token });
    }
    open().catch((error) => isActive && setState({ login, error }));
    return () => {
      isActive = false;
      setState(undefined);
      stopInspecting?.();
      db?.close();
    };
  }, [login]);
  // The next user must not see the rows of the last one, even for one render.
  return state?.login === login ? state : {};
}

/** Deletes what this browser has stored for a user. Their unsent commands stay, unless they have agreed to lose them. */
export function forget(login: Login, discardUnsent = false): Promise<void> {
  return Everview.forget(storageOf(login), { discardUnsent });
}
