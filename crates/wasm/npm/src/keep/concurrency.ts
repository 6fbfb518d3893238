// Works on several records at a time, so that they wait for the disk or the cipher together.

/** A record takes several times its size while it is encrypted, and an open file while it is read or written. */
const MAX_CONCURRENT = 8;

/** Returns the results in order. After a failure, it throws only when no task is running any more. */
export async function mapConcurrently<Input, Output>(
  inputs: Input[],
  task: (input: Input) => Promise<Output>,
): Promise<Output[]> {
  const outputs: Output[] = [];
  const waiting = inputs.entries();
  const work = async () => {
    for (const [at, input] of waiting) outputs[at] = await task(input);
  };
  const workers = await Promise.allSettled(Array.from({ length: MAX_CONCURRENT }, work));
  for (const worker of workers) if (worker.status === "rejected") throw worker.reason;
  return outputs;
}
