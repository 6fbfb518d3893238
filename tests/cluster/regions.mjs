// Two regions with a store each, and a link between them that can be cut.

import { rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";

import { Cluster, everview } from "./cluster.mjs";
import { Link, freePort } from "./machine.mjs";
import { Disk, JetStream } from "./stores.mjs";

const VIEWS = `
[views.orders]
key = "subject"
on.OrderPlaced = { set = { city = "data.city" }, add = { changes = "1" } }
`;

export class Regions {
  both = [new Cluster(), new Cluster()];

  /**
   * Starts `count` nodes in each region, or one with a log of its own if `count` is 0. `app` is the text of a module.
   * With `isApart`, the regions begin without a link. `headers` and `env` are as for a cluster.
   */
  async start(count, { app, options = [], isEncrypted = false, isApart = false, hasClocks = false, headers, env } = {}) {
    const ports = [await freePort(), await freePort()];
    this.links = await Promise.all(ports.map((port) => new Link().open(port)));
    this.unplug(isApart);
    const started = this.both.map((cluster, index) => {
      const [file, keys] = [app ? "app.js" : "views.toml", "log.keys"].map((name) => join(cluster.folder, name));
      writeFileSync(file, app ?? VIEWS);
      if (isEncrypted) everview("log-key", keys);
      cluster.ports.push(ports[index]);
      const peer = `http://127.0.0.1:${this.links[1 - index].port}`;
      const own = [app ? "--app" : "--views", file, "--region", index + 1, "--peer", peer];
      const all = [...own, ...(isEncrypted ? ["--log-keys", keys] : []), ...options];
      const store = count ? new JetStream({ servers: 1 }) : new Disk();
      return cluster.start(store, { count: count || 1, options: all, rate: 0, hasClocks, headers, env });
    });
    await Promise.all(started);
    this.nodes = this.both.flatMap(({ nodes }) => nodes);
    return this;
  }

  /** Cuts the regions off from each other while a task runs. */
  async apart(task) {
    this.links.forEach((link) => link.cut(true));
    await task();
    this.links.forEach((link) => link.cut(false));
  }

  /** Refuses the requests of both regions at once, or lets them pass again. */
  unplug(isUnplugged) {
    for (const link of this.links) link.unplug(isUnplugged);
  }

  /** Starts a region with a log of its own again, without its data. */
  async rebuild(index) {
    const { folder, nodes } = this.both[index];
    await nodes[0].kill();
    for (const part of ["A", "log.keys.subjects"]) rmSync(join(folder, part), { recursive: true, force: true });
    await nodes[0].start();
  }

  agree = Cluster.prototype.agree;

  async end() {
    await Promise.all(this.both.map((cluster) => cluster.end()));
    this.links?.forEach((link) => link.close());
  }
}
