// Starts the engine of an `Everview`: in a worker, or where there is none, beside the page.

import { coded } from "./border.js";
import { common, notLoaded, whole } from "./compile.js";
import type { HostCalls } from "./messages/calls.js";
import type { News } from "./messages/news.js";
import { parts } from "./parts.js";
import type { PageWorker } from "./platform.js";
import { type Port, type Remote, remote } from "./port.js";

export type PageSide = typeof import("./page-side.js");

const compiled = () => whole.module ?? common.compile(() => whole.replacement?.() ?? ownModule());
const ownModule = () => Promise.all([parts.pageSide(), parts.wasm()]).then(([{ unpack }, packed]) => unpack(packed));

/** A running engine. */
export interface Running {
  call: Remote<HostCalls>;
  /** Ends it. Calls that are not answered throw the error. */
  end(error: Error): void;
}

/** Starts an engine. `take` is called with what has changed. */
export async function start(inWorker: boolean | PageWorker, take: (news: News) => void): Promise<Running & { pageSide: PageSide }> {
  // The module and the script are fetched side by side. A failure is met again below.
  compiled().catch(() => undefined);
  const loading = parts.pageSide().catch((cause) => Promise.reject(notLoaded(cause)));
  loading.catch(() => undefined);
  const worker = typeof inWorker === "object" ? await prepared(inWorker) : inWorker && (await startWorker());
  if (!worker) {
    const { Host, loadOnce } = await parts.beside().catch((cause) => Promise.reject(notLoaded(cause)));
    await loadOnce(compiled);
    const pageSide = await loading;
    const [port, other] = pageSide.connected();
    const close = pageSide.serve(other, (changed) => new Host(changed), queueMicrotask);
    return { ...running(port, take, close), pageSide };
  }
  const started = running(worker, take, () => worker.terminate());
  worker.onerror = ({ message }) => started.end(coded("worker-failed", `the worker of everview ended: ${message}`));
  loading.catch(started.end);
  return { ...started, pageSide: await loading };
}

function running(port: Port, take: (news: News) => void, close: () => void): Running {
  const [call, stop] = remote<HostCalls, News>(port, take);
  const end = (error: Error) => {
    stop(error);
    close();
  };
  return { call, end };
}

/** Returns a worker that is ready, or undefined where there is none or the page's policy refuses it. */
async function startWorker(): Promise<Worker | undefined> {
  if (typeof Worker === "undefined" || typeof Blob === "undefined") return undefined;
  const { script } = await parts.script().catch((cause) => Promise.reject(notLoaded(cause)));
  const url = URL.createObjectURL(new Blob([script], { type: "text/javascript" }));
  try {
    return await prepared(new Worker(url, { name: "everview" }));
  } catch {
    return undefined;
  } finally {
    URL.revokeObjectURL(url);
  }
}

/** Gives a worker the compiled module, and returns it when it is ready. */
async function prepared(worker: Worker): Promise<Worker> {
  const ready = new Promise((resolve, reject) => {
    worker.onmessage = ({ data }) => (data.problem ? reject(coded("not-loaded", data.problem)) : resolve(data));
    worker.onerror = ({ message }) => reject(coded("worker-failed", `the worker of everview cannot start: ${message}`));
  });
  const module = compiled().then((ready) => worker.postMessage(ready));
  await Promise.all([ready, module]);
  return worker;
}
