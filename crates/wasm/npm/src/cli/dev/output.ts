// Prints the messages of `everview dev`, and those lines of the node's log that a developer needs.

/** A line of `everview serve --log-format json`. */
export interface LogLine {
  message: string;
  [field: string]: unknown;
}

/** The errors of commands that also get a line with their reason. */
const EXPLAINED = ["command-invalid", "command-undecided", "command-breaks-view"];

/** The notice of a view without events, which lists the types of the audit. In a new log, every view has it. */
const EMPTY_VIEW = /: no event has `[^`]*`; there is `everview\./;

/** Prints a line. Control characters are escaped, since a terminal would act on those in a command's data. */
export function print(text: string): void {
  const escaped = (character: string) => `\\x${character.charCodeAt(0).toString(16).padStart(2, "0")}`;
  console.log(`everview: ${text.replace(/\p{Cc}/gu, escaped)}`);
}

export function printError(error: Error): void {
  print(`error: ${error.message}`);
}

/** Reads a line of the node. Those about wrong options are plain text. */
export function parseLine(text: string): LogLine {
  try {
    return { message: "", ...JSON.parse(text) };
  } catch {
    return { message: text };
  }
}

/** Prints a line of the node if it tells a developer something. */
export function printLine({ timestamp: _, level, message, ...fields }: LogLine): void {
  const { command, stream, user, outcome, place, reason, code } = fields;
  const isRoutine = level === "INFO" ? !message.startsWith("rules: ") : EMPTY_VIEW.test(message);
  const isFailureOfRules = command !== undefined && "error" in fields;
  const isExplained = isFailureOfRules || EXPLAINED.includes(String(code));
  if (command !== undefined && outcome !== undefined) {
    print(`${command} on ${stream}${user ? ` by ${user}` : ""} ${outcome}: ${place ? `${place}: ` : ""}${reason}`);
  } else if (message && !isRoutine && !isExplained) {
    // `everview dev` has no such option.
    const text = message.replace(", or choose another folder with --data", "");
    print([text, ...Object.entries(fields).map(([name, value]) => `${name}=${value}`)].join(" "));
  }
}
