import { coded } from "../border.js";
import type { Submitted } from "../keep/state.js";
import type { Running } from "../start.js";

/** Shows a command while the program posts it. `during` runs a wait that the signal of `send` can abort. */
export async function postCommand(
  { call }: Running,
  { command, expected }: Submitted,
  post: () => Promise<unknown>,
  during: (run: (wait: number) => Promise<unknown>) => Promise<unknown>,
): Promise<unknown> {
  const { key } = command;
  const reason = await call("show", command, expected);
  if (reason !== undefined) throw coded("command-rejected", reason);
  try {
    const response = await during(post);
    if (response instanceof Response && !response.ok) {
      throw coded("server-refused", `the server answers ${response.status}`, response);
    }
    await during((wait) => call("accept", wait, key));
    return response;
  } catch (error) {
    await call("refuse", key).catch(() => undefined);
    throw error;
  }
}
