// `npm run dev` and `npm run build` replace this file with the exact types of app.ts. Do not edit it.

import type { TypesOf } from "everview";
import type app from "./app.ts";

export type Types = TypesOf<typeof app>;
