// Starts the engine of an `Everview`: in a worker, or where there is none, beside the page.

import { coded } from "../../border.js";
import { notLoaded } from "../../compile.js";
import type { HostCalls } from "../../messages/calls.js";
import type { News } from "../../messages/news.js";
import type { parts } from "../../parts.js";
import type { Module, PageWorker } from "../../platform.js";
import { connected, type Port, type Remote, remote, serve } from "../../port.js";

/** What the first script has begun to load. This code is bundled apart, so it cannot import that script's state. */
export interface EngineSources {
  /** The program's worker, or whether to start one. */
  worker: boolean | PageWorker;
  /** Present if the program's worker has failed meanwhile. */
  workerError?: { message: string };
  compiled(): Promise<Module>;
  parts: Pick<typeof parts, "script" | "beside">;
}

/** A running engine. */
export interface Running {
  call: Remote<HostCalls>;
  /** Has the engine read the arguments of the calls so far. A worker needs none, since it gets copies at once. */
  flush?(): void;
  /** Ends it. Calls that are not answered throw the error. */
  end(error: Error): void;
}

const rethrowNotLoaded = (cause: unknown) => Promise.reject(notLoaded(cause));

/** Starts an engine. `take` is called with what has changed. */
export async function startEngine(sources: EngineSources, take: (news: News) => void): Promise<Running> {
  const given = sources.worker;
  const worker = typeof given === "object" ? await prepared(given, sources) : given && (await startWorker(sources));
  if (!worker) {
    const { Host, loadOnce } = await sources.parts.beside().catch(rethrowNotLoaded);
    await loadOnce(sources.compiled);
    const [port, other] = connected();
    const close = serve(other, (changed) => new Host(changed), queueMicrotask);
    return { ...running(port, take, close), flush: port.flush };
  }
  const started = running(worker, take, () => worker.terminate());
  worker.onerror = ({ message }) => started.end(coded("worker-failed", `the worker of everview ended: ${message}`));
  return started;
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
async function startWorker(sources: EngineSources): Promise<Worker | undefined> {
  if (typeof Worker === "undefined" || typeof Blob === "undefined") return undefined;
  const { script } = await sources.parts.script().catch(rethrowNotLoaded);
  const url = URL.createObjectURL(new Blob([script], { type: "text/javascript" }));
  try {
    return await prepared(new Worker(url, { name: "everview" }), sources);
  } catch {
    return undefined;
  } finally {
    URL.revokeObjectURL(url);
  }
}

/** Gives a worker the compiled module, and returns it when it is ready. */
async function prepared(worker: Worker, { compiled, workerError }: EngineSources): Promise<Worker> {
  const ready = new Promise((resolve, reject) => {
    worker.onmessage = ({ data }) => (data.problem ? reject(coded("not-loaded", data.problem)) : resolve(data));
    const fail = ({ message }: { message: string }) =>
      reject(coded("worker-failed", `the worker of everview cannot start: ${message}`));
    worker.onerror = fail;
    if (workerError) fail(workerError);
  });
  const module = compiled().then((ready) => worker.postMessage(ready));
  await Promise.all([ready, module]);
  return worker;
}
