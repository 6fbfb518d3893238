// The rejection of a command, which may carry data.

import { coded } from "../border.js";
import type { Outcome } from "../exports.js";

type Rejection = Extract<Outcome, { status: "rejected" }>;

export function detailsOf({ details }: Rejection): { details?: unknown } {
  return details === undefined ? {} : { details: JSON.parse(details) };
}

export function rejectedError(rejection: Rejection): Error {
  return Object.assign(coded("command-rejected", rejection.reason), detailsOf(rejection));
}
