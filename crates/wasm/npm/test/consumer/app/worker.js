import { serve } from "everview/worker";

import app from "../tracker.js";

globalThis.place = "worker";
serve(app);
