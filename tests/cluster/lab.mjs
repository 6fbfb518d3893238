// A cluster with a shop, whose dashboard can make its processes fail.

import { once } from "node:events";
import { createServer } from "node:http";

import { Cluster } from "./cluster.mjs";
import { JetStream } from "./stores.mjs";

/** How long a fault lasts, in milliseconds. */
const FAULT_MS = 10_000;

/** The methods of a machine, by the words of the simulator's scripts. */
const METHODS = new Map([["kill", "kill"], ["freeze", "freeze"], ["isolate", "isolate"], ["fill-disk", "fillDisk"]]);

export class Lab extends Cluster {
  #timers = new Set();

  async open() {
    this.control = createServer(({ method, url, headers: { origin } }, response) => {
      // Any page could send a request here.
      if (method !== "POST" || !this.nodes.some((node) => node.url === origin)) return response.writeHead(403).end();
      const answer = (status, text) => response.writeHead(status, { "access-control-allow-origin": origin }).end(text);
      this.#inject(...url.split("/").slice(1)).then((done) => answer(200, done), (error) => answer(409, error.message));
    });
    await once(this.control.listen(0, "127.0.0.1"), "listening");
    const options = ["--mode", "active-passive", "--faults", `http://127.0.0.1:${this.control.address().port}`];
    return this.start(new JetStream(), { options, rate: 10, hasLinks: true });
  }

  /** Returns the step that was done, such as `kill A`. */
  async #inject(fault, whom) {
    if (fault === "mend") return this.mend().then(() => fault);
    const machine = await (whom === "log" ? this.store : this).leader();
    if (!machine[METHODS.get(fault)]) throw new Error(`expected one of ${[...METHODS.keys()]}, found another fault`);
    await machine[METHODS.get(fault)]();
    this.#timers.add(setTimeout(() => machine.mend().catch(console.error), FAULT_MS));
    return `${fault} ${machine.name ?? "leader"}`;
  }

  end() {
    this.#timers.forEach(clearTimeout);
    this.control.close();
    return super.end();
  }
}

if (process.argv[1] === import.meta.filename) console.log((await new Lab().open()).nodes[0].url);
