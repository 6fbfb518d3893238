import { Worker } from "node:worker_threads";

/** Returns the worker of the package in a thread, with the members that a page would use. */
export function inThread(address) {
  const script = `
    const { parentPort, workerData } = require("node:worker_threads");
    globalThis.postMessage = (data) => parentPort.postMessage(data);
    import(workerData).then(() => parentPort.on("message", (data) => globalThis.onmessage({ data })));`;
  const thread = new Worker(script, { eval: true, workerData: address });
  const worker = { postMessage: (data) => thread.postMessage(data), terminate: () => thread.terminate() };
  thread.on("message", (data) => worker.onmessage({ data }));
  return worker;
}
