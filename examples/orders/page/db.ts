import { Everview } from "everview";
import { inspect } from "everview/devtools";
import { app } from "../app.ts";

// With a login, `keep` is the id of the user.
export const db = await Everview.open({ app, keep: "guest" });
if (import.meta.env.DEV) inspect(db);
