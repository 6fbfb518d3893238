// `connect`, which loads the data of time zones when definitions name one.

import { Crowd } from "./crowd.js";
import { connect as follow, lacksZones } from "./everview_bg.js";
import type { ConnectOptions, Live } from "./exports.js";
import { giveZones } from "./load.js";
import { currentLogin, loginOf } from "./login.js";
import { watchPage } from "./page.js";
import { loadZones } from "./parts.js";

async function prepare(definitions: string): Promise<void> {
  if (lacksZones(definitions)) giveZones(await loadZones());
}

/**
 * Returns an engine that follows the server at an address such as `http://localhost:4300`, once it has every event.
 * It reconnects by itself, and goes on from its last event. Of a cluster, name any of the nodes: it finds the others,
 * and moves on when one is lost.
 *
 * Throws `server-unreachable`, `definitions-invalid`, `follow-failed`, `aborted`, `not-loaded` and
 * `argument-invalid`, or the code of the server's answer if it refuses.
 */
export function connect(url: string | readonly string[], options?: ConnectOptions): Promise<Live> {
  const begin = () =>
    follow(url, options, { prepare, loginOf, currentLogin, watchPage, crowd: new Crowd() }) as Promise<Live>;
  const views = options?.views;
  return typeof views === "string" && lacksZones(views) ? prepare(views).then(begin) : begin();
}
