// Checks what clients saw against the log.

/**
 * Returns the broken promises, a sentence each.
 *
 * `log` has the stream and the key of each event. `answers` has the key, position and version of each answered
 * command, and when it was `sent` and `answered`. `followed` has the log of each follower.
 */
export function violations(log, answers, followed = []) {
  const [found, versions, written] = [[], new Map(), new Map()];
  log.forEach(({ stream, key }, index) => {
    versions.set(stream, (versions.get(stream) ?? 0) + 1);
    if (written.has(key)) found.push(`doubled: ${key}`);
    written.set(key, { position: index + 1, version: versions.get(stream) });
  });
  // The order of the log is linearizable if no command was answered before an earlier one was even sent.
  let latest = { sent: -Infinity };
  for (const answer of answers.toSorted((one, other) => one.position - other.position)) {
    const { position, version } = written.get(answer.key) ?? {};
    if (!position) found.push(`lost: ${answer.key}`);
    else if (position !== answer.position || version !== answer.version) found.push(`moved: ${answer.key}`);
    if (answer.answered < latest.sent) found.push(`reordered: ${answer.key} and ${latest.key}`);
    if (latest.sent < answer.sent) latest = answer;
  }
  for (const events of followed) {
    const at = events.findIndex(({ key }, index) => key !== log[index]?.key);
    if (at >= 0) found.push(`no prefix: a follower has ${events[at].key} as event ${at + 1}`);
  }
  return found;
}
