// Serves the dashboard for all specs.

import { dashboard, host } from "./host.mjs";

host(dashboard).listen(Number(process.env.DASHBOARD_PORT ?? 4790), "127.0.0.1");
