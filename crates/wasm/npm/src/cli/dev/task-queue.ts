/** Runs asynchronous tasks one after another, also after one has failed. */
export class TaskQueue {
  #last: Promise<unknown> = Promise.resolve();

  run(task: () => Promise<void>): Promise<void> {
    const done = this.#last.then(task);
    // The caller gets the error.
    this.#last = done.catch(() => {});
    return done;
  }
}
