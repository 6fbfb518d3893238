import { coded } from "../border.js";
import type { Running } from "../start.js";

/** Posts a command that the views already show, and settles it. `during` runs a wait that the signal of `send` can abort. */
export async function postCommand(
  { call }: Running,
  key: string,
  post: () => Promise<unknown>,
  during: (run: (wait: number) => Promise<unknown>) => Promise<unknown>,
): Promise<unknown> {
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
