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
    // HTTP clients other than `fetch` return a failure as a plain object.
    const { statusCode, status = statusCode } = Object(response);
    const hasFailed =
      response instanceof Response ? !response.ok : Number.isInteger(status) && status >= 400 && status < 600;
    if (hasFailed) throw coded("server-refused", `the server answers ${status}`, response);
    await during((wait) => call("accept", wait, key));
    return response;
  } catch (error) {
    await call("refuse", key).catch(() => undefined);
    throw error;
  }
}
