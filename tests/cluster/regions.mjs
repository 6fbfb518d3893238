// Two regions with a store each, and a link between them that can be cut.

import { writeFileSync } from "node:fs";
import { join } from "node:path";

import { Cluster } from "./cluster.mjs";
import { Link, freePort } from "./machine.mjs";
import { JetStream } from "./stores.mjs";

const VIEWS = `
[views.orders]
key = "subject"
on.OrderPlaced = { set = { city = "data.city" }, add = { changes = "1" } }
`;

export class Regions {
  both = [new Cluster(), new Cluster()];

  /** Starts `count` nodes in each region. */
  async start(count) {
    const ports = [await freePort(), await freePort()];
    this.links = await Promise.all(ports.map((port) => new Link().open(port)));
    for (const [index, cluster] of this.both.entries()) {
      const views = join(cluster.folder, "views.toml");
      writeFileSync(views, VIEWS);
      cluster.ports.push(ports[index]);
      const options = ["--views", views, "--region", index + 1, "--peer", `http://127.0.0.1:${this.links[1 - index].port}`];
      await cluster.start(new JetStream({ servers: 1 }), { count, options, rate: 0 });
    }
    this.nodes = this.both.flatMap(({ nodes }) => nodes);
    return this;
  }

  /** Cuts the regions off from each other while a task runs. */
  async apart(task) {
    this.links.forEach((link) => link.cut(true));
    await task();
    this.links.forEach((link) => link.cut(false));
  }

  agree = Cluster.prototype.agree;

  async end() {
    await Promise.all(this.both.map((cluster) => cluster.end()));
    this.links?.forEach((link) => link.close());
  }
}
