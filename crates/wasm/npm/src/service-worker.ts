// `everview/service-worker`: a service worker may not import dynamically, so the engine goes into its script.

import { inlineParts } from "./inline.js";

inlineParts();
