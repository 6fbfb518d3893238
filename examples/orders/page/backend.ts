import type { Backend } from "everview";

export const backend: Backend = {
  name: "orders",
  async pull(after, signal) {
    const response = await fetch(`/api/events?after=${after ?? 0}`, { signal });
    if (!response.ok) throw new Error(`HTTP ${response.status}`);
    return response.json();
  },
  async push(command, signal) {
    const headers = { "content-type": "application/json" };
    const response = await fetch("/api/commands", { method: "POST", headers, body: JSON.stringify(command), signal });
    if (response.status === 422) return { rejected: await response.text() };
    // A command that is malformed or too large would be repeated for ever, and block all later ones.
    if (response.status === 400 || response.status === 413) return { rejected: "The server cannot take this data." };
    if (response.status !== 204) throw new Error(`HTTP ${response.status}`);
  },
  listen(changed, _after, signal) {
    const feed = new EventSource("/api/feed");
    feed.onopen = feed.onmessage = feed.onerror = changed;
    signal.onabort = () => feed.close();
  },
};
