// `everview/worker`: the worker of an `Everview`. Its first message is the compiled module.

import type { App } from "./app.js";
import { Host, loadOnce } from "./beside.js";
import { type Port, serve as serveCalls } from "./port.js";

const port: Port = globalThis as never;

// The message may come while the application's module still awaits something.
const first = new Promise<MessageEvent>((resolve) => (port.onmessage = resolve));

/** Runs the engine in this worker, with the deciders of an application and its views that are functions. */
export function serve(app?: App): void {
  void first.then(async ({ data }) => {
    try {
      await loadOnce(() => data);
    } catch (error) {
      return port.postMessage({ problem: (error as Error).message });
    }
    serveCalls(
      port,
      (changed) => Object.assign(new Host(changed), { app }),
      (run) => setTimeout(run),
    );
    port.postMessage("ready");
  });
}
