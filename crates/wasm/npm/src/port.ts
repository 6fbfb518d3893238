// Calls the methods of an object at the other end of a port, such as one in a worker.

import { coded } from "./border.js";

/** One end of a connection, as a worker and its page have it. */
export interface Port {
  postMessage(message: unknown): void;
  onmessage: ((event: MessageEvent) => void) | null;
}

/** The methods of an object, which answer later. */
export type Remote<Target> = <Name extends keyof Target>(
  name: Name,
  ...values: Target[Name] extends (...values: infer Values) => unknown ? Values : never
) => Promise<Target[Name] extends (...values: never[]) => infer Answer ? Awaited<Answer> : never>;

/** The properties of an error that cross the port, besides its code and message. */
const DETAILS = ["field", "issues", "view", "column", "value", "streams", "isOutcomeUnknown"];

type Answer = { call: number } & ({ value: unknown } | { code: string | undefined; message: string; details: object });

/** The news of the object, with the answers to calls. The news comes first. */
interface Message<News> {
  news: News;
  answers: Answer[];
}

/** An end whose other end is on the same thread. */
interface NearPort extends Port {
  /** Delivers the messages that are on their way now. */
  flush(): void;
}

/** Returns two ends that are connected. Messages arrive soon, as between a worker and its page. */
export function connected(): [NearPort, NearPort] {
  const ends: [NearPort, NearPort] = [endTo(() => ends[1]), endTo(() => ends[0])];
  return ends;
}

function endTo(other: () => Port): NearPort {
  const queue: unknown[] = [];
  const deliver = () => {
    if (queue.length > 0) other().onmessage?.({ data: queue.shift() } as MessageEvent);
  };
  return {
    onmessage: null,
    postMessage(data) {
      queue.push(data);
      queueMicrotask(deliver);
    },
    flush() {
      while (queue.length > 0) deliver();
    },
  };
}

/** An object whose methods with these names are called through a port. */
interface Served<News, Name> {
  /** True if the answers have to wait for the next news. */
  holdsAnswers: boolean;
  news(calls: readonly Name[]): News;
  inTurn(name: Name, run: () => unknown): unknown;
  close(): void;
}

/** The message of a page that has taken a message, and can take the next one. */
const TAKEN = "taken";

/**
 * Carries out calls, and returns a function that ends this. `soon` calls a function when the calls that have arrived
 * are done, so that their news is told once.
 */
export function serve<News, Name extends string>(
  port: Port,
  make: (changed: () => void) => Served<News, Name>,
  soon: (run: () => void) => void,
): () => void {
  let answers: Answer[] = [];
  let answeredNames: Name[] = [];
  let [isDue, isTaken, isEnded] = [false, true, false];
  const tell = () => {
    if (isEnded) return;
    const message: Message<News> = { news: target.news(answeredNames), answers: [] };
    // An answer says that the rows are there, so it waits for news that has them.
    if (!target.holdsAnswers) [message.answers, answers, answeredNames] = [answers, [], []];
    [isDue, isTaken] = [false, false];
    port.postMessage(message);
  };
  const changed = () => {
    // A page that is busy gets all news together afterwards.
    if (isTaken && !isDue) soon(tell);
    isDue = true;
  };
  const target = make(changed) as ReturnType<typeof make> & Record<string, (...values: unknown[]) => unknown>;
  port.onmessage = async ({ data }) => {
    if (data === TAKEN) {
      isTaken = true;
      if (isDue) soon(tell);
      return;
    }
    const { call, name, values } = data;
    try {
      const value = await target.inTurn(name, () => target[name](...values));
      answers.push({ call, value });
    } catch (error) {
      const { code, message } = error as Error & { code?: string };
      const details = Object.fromEntries(Object.entries(error as Error).filter(([name]) => DETAILS.includes(name)));
      answers.push({ call, code, message, details });
    }
    answeredNames.push(name);
    changed();
  };
  return () => {
    if (!isEnded) target.close();
    isEnded = true;
    port.onmessage = null;
  };
}

/** Returns a function that calls the methods of an object, and one that ends this. */
export function remote<Target, News>(port: Port, take: (news: News) => void): [Remote<Target>, (error: Error) => void] {
  const waiting = new Map<number, { resolve(value: never): void; reject(error: Error): void }>();
  let ended: Error | undefined;
  let last = 0;
  port.onmessage = ({ data: { news, answers } }: MessageEvent<Message<News>>) => {
    if (ended) return;
    take(news);
    for (const answer of answers) {
      const { resolve, reject } = waiting.get(answer.call)!;
      waiting.delete(answer.call);
      if ("value" in answer) resolve(answer.value as never);
      else reject(Object.assign(coded(answer.code ?? "failed", answer.message), answer.details));
    }
    port.postMessage(TAKEN);
  };
  const ask: Remote<Target> = (name, ...values) =>
    new Promise((resolve, reject) => {
      if (ended) throw ended;
      last += 1;
      port.postMessage({ call: last, name, values });
      waiting.set(last, { resolve, reject });
    });
  const end = (error: Error) => {
    ended ??= error;
    // The other side may have carried these calls out, or may still do so.
    const { code = "closed", message } = error as Error & { code?: string };
    waiting.forEach(({ reject }) => reject(Object.assign(coded(code, message), { isOutcomeUnknown: true })));
    waiting.clear();
  };
  return [ask, end];
}
