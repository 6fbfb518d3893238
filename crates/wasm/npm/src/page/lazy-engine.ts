// Starts the engine only after the initial rows are painted, and queues calls until it runs.

import { coded } from "../border.js";
import type { Running } from "../start.js";

/** The calls for which no engine is started. A server that renders a page makes no others. */
const PASSIVE_CALLS = ["watch", "unwatch"];

interface QueuedCall {
  name: string;
  values: unknown[];
  resolve(result: unknown): void;
  reject(error: Error): void;
}

/** The timeout for an animation frame, which a hidden page never gets. */
const FRAME_MS = 100;

/** Resolves when a page has been painted, since unpacking the engine would delay that. */
function painted(): Promise<void> {
  return new Promise((resolve) => {
    if (!globalThis.document || !globalThis.requestAnimationFrame) return resolve();
    setTimeout(resolve, FRAME_MS);
    requestAnimationFrame(() => setTimeout(resolve));
  });
}

/** Returns an engine that `begin` starts, at once or with the first call that needs it. */
export function lazyEngine(begin: () => Promise<Running>, isNow: boolean, failed: (error: Error) => void): Running {
  let waiting: QueuedCall[] = [];
  let engine: Running | undefined;
  let ended: Error | undefined;
  let isStarted = false;
  const end = (error: Error) => {
    ended ??= error;
    engine?.end(error);
    for (const { reject } of waiting.splice(0)) reject(error);
  };
  const start = () => {
    if (isStarted) return;
    isStarted = true;
    (isNow ? begin() : painted().then(begin)).then(
      (started) => {
        engine = started;
        if (ended) started.end(ended);
        for (const { name, values, resolve } of waiting.splice(0)) resolve(call(name, ...values));
      },
      (error) => {
        if (!ended) failed(error);
        end(error);
      },
    );
  };
  const call = (name: string, ...values: unknown[]): Promise<unknown> => {
    if (ended) return Promise.reject(ended);
    if (engine) return (engine.call as typeof call)(name, ...values);
    if (name === "abort") {
      const aborted = waiting.find((one) => ["follow", "send"].includes(one.name) && one.values[0] === values[0]);
      waiting = waiting.filter((one) => one !== aborted);
      aborted?.reject(coded("aborted", "the wait was aborted"));
      return Promise.resolve();
    }
    if (!PASSIVE_CALLS.includes(name)) start();
    return new Promise((resolve, reject) => waiting.push({ name, values, resolve, reject }));
  };
  if (isNow) start();
  return { call: call as Running["call"], end };
}
