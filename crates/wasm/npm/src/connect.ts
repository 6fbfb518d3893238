// `connect`, with the hooks that `live.js` cannot import: logins, page events and the limit on connections.

import { ConnectionLimit } from "./browser/connection-limit.js";
import { connect as follow } from "./everview_bg.js";
import type { ConnectOptions, Live } from "./exports.js";
import "./load.js";
import { currentLogin, loginOf } from "./browser/login.js";
import { watchPage } from "./browser/page.js";

/**
 * Returns an engine that follows the server at a URL such as `http://localhost:4300`, once it has every event.
 * It reconnects by itself, and goes on from its last event. Of a cluster, name any of the nodes: it finds the others,
 * and moves on when one is lost.
 *
 * Throws `server-unreachable`, `definitions-invalid`, `follow-failed`, `aborted` and `argument-invalid`, or the
 * code of the server's response if it refuses.
 */
export function connect(url: string | readonly string[], options?: ConnectOptions): Promise<Live> {
  return follow(url, options, { loginOf, currentLogin, watchPage, crowd: new ConnectionLimit() }) as Promise<Live>;
}
