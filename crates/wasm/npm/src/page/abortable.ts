import { coded } from "../border.js";

interface Wait<Result> {
  run(): Promise<Result>;
  /** Ends it in the engine. */
  abort(): Promise<unknown>;
  /** Returns the reason for which it takes so long. */
  problem(): string | undefined;
}

/** Returns the error of a wait that was aborted. `problem` says why it has taken so long. */
export function abortedError(signal: AbortSignal | undefined, problem: string | undefined): Error {
  const error = coded("aborted", `the wait was aborted${problem ? `: ${problem}` : ""}`, signal?.reason);
  return Object.assign(error, { name: signal?.reason?.name ?? "AbortError" });
}

/** Runs a wait until it ends or a signal aborts it. */
export function abortable<Result>(signal: AbortSignal | undefined, wait: Wait<Result>): Promise<Result> {
  let abort: () => void;
  return new Promise<Result>((resolve, reject) => {
    abort = () => {
      const error = abortedError(signal, wait.problem());
      const end = () => reject(error);
      // The rows are without the command before anybody is told.
      wait.abort().then(end, end);
    };
    if (signal?.aborted) return abort();
    signal?.addEventListener("abort", abort);
    Promise.resolve(wait.run()).then(resolve, (error) => signal?.aborted || reject(error));
  }).finally(() => signal?.removeEventListener("abort", abort));
}
