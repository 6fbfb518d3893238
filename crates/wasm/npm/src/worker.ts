// The worker of an `Everview`. Its first message is the compiled module.

import { Host } from "./host.js";
import { loadOnce } from "./load.js";
import { type Port, serve } from "./port.js";

const port: Port = globalThis as never;

port.onmessage = async ({ data }) => {
  await loadOnce(() => data);
  serve(
    port,
    (changed) => new Host(changed),
    (run) => setTimeout(run),
  );
  port.postMessage("ready");
};
