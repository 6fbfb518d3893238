// Checks the pages Failovers, Uptime and Nodes against what a client saw while real nodes and stores failed.

import { AxeBuilder } from "@axe-core/playwright";
import { expect, type Page } from "@playwright/test";

import type { Witness } from "../cluster/witness.mjs";
import { test } from "./dashboard.js";

/** The most time between a fault and the last heartbeat before it, on a busy machine. */
const HEARTBEAT_MS = 1_200;
/** How much longer than the nodes a client may take to notice the end of an outage: two of its timeouts. */
const CLIENT_DELAY_MS = 2_500;

type Fault = Witness["faults"][number];
type ShownIncident = Awaited<ReturnType<typeof readIncidents>>[number];

const LENGTH = /(?:at most|([\d.]+) s to) (?:(\d+) m )?([\d.]+) s/;

function boundsIn(text: string) {
  const [words, min = 0, minutes = 0, max = 0] = text.match(LENGTH) ?? ["no outage"];
  return { words, min: Number(min) * 1_000, max: Number(minutes) * 60_000 + Number(max) * 1_000 };
}

const timeOf = (text: string) => Date.parse(`${text.replace(",", "")} UTC`);
const listed = (names: string[]) => names.join(" and ");

function expectWithin(value: number | undefined, from: number, to: number, what: string) {
  expect(value, what).toBeGreaterThanOrEqual(from);
  expect(value, what).toBeLessThanOrEqual(to);
}

const rowsOf = (page: Page, table: string) =>
  page
    .locator(`${table} tbody tr`)
    .evaluateAll((rows) => rows.map((row) => [...row.children].map((cell) => cell.textContent ?? "")));

/** Opens each incident of the list, the earliest first. */
async function readIncidents(page: Page) {
  const buttons = page.locator("#failovers button");
  await expect(buttons.first()).toBeVisible({ timeout: 60_000 });
  const incidents = [];
  for (let fromEnd = 1; fromEnd <= (await buttons.count()); fromEnd += 1) {
    const button = page.locator(`#failovers li:nth-last-child(${fromEnd}) button`);
    await button.click();
    await expect(button).toHaveAttribute("aria-current", "true");
    const story = await page.locator("#incident-story").innerText();
    const [cause, start, length] = await button.locator("b, small").allTextContents();
    expect(story).toBe(`${cause}. ${length === "no outage" ? "There was" : "Writes were down for"} ${length}.`);
    const steps = (await rowsOf(page, "#incident-timeline")).map(([time, words]) => ({ at: timeOf(time), words }));
    const nodes = await page.locator("#incident-nodes li").allTextContents();
    incidents.push({ cause, start, steps, nodes, ...boundsIn(length) });
  }
  return incidents;
}

function expectedCause({ how, whom, lost, applied }: Fault, witness: Witness, mode: string): string {
  if (mode === "alone") return how === "kill" ? "The server crashed or was killed" : "The server was frozen";
  if (whom !== "writer") return whom === "all" ? "No node ran" : "The log did not answer";
  if (mode === "active-passive")
    return `${lost} fell silent, ${witness.acceptedAfter(applied)[0].acceptedBy} took over`;
  return `${lost} fell silent, ${listed(["A", "B", "C"].filter((name) => name !== lost[0]))} carried on`;
}

function expectedFate({ how, whom, mending }: Fault): string {
  if (!mending) return "has not been heard since.";
  if (whom === "store") return "ran, but did not reach the log.";
  return how === "kill" ? "crashed or was killed." : "was frozen, or got no processor time.";
}

function checkIncident(shown: ShownIncident, fault: Fault, witness: Witness, mode: string) {
  const { whom, began, applied, mending, mended } = fault;
  const step = (words: RegExp) => shown.steps.find((one) => words.test(one.words))?.at;
  expect(shown.cause).toBe(expectedCause(fault, witness, mode));
  const seen = witness.outageOf(fault);
  expect(shown.min).toBeLessThanOrEqual(seen);
  expectWithin(shown.max, seen - CLIENT_DELAY_MS, seen + HEARTBEAT_MS, "the upper bound");
  expect(shown.max - shown.min).toBeLessThanOrEqual(1_500);
  if (whom !== "writer") expect(shown.max).toBeGreaterThanOrEqual(mending - applied);
  expect(shown.max === 0).toBe(whom === "writer" && mode === "active-active");
  const resumed = witness.acceptedAfter(applied)[0].ended;
  if (shown.max) expectWithin(step(/accepted again/), applied, resumed + HEARTBEAT_MS, "the end");
  if (mode !== "active-passive") expect(JSON.stringify(shown)).not.toMatch(/lead|took over/);

  expect(shown.nodes).toHaveLength(fault.lost.length);
  for (const [index, name] of (mode === "alone" ? ["The server"] : fault.lost).entries()) {
    expect(shown.nodes[index]).toContain(`${name} ${expectedFate(fault)}`);
    expectWithin(
      step(RegExp(`^${name} (was last heard|last reached the log)`)),
      began - HEARTBEAT_MS,
      applied + 300,
      "last heard",
    );
    const back = step(RegExp(`^${name} (was back|reached the log again)`));
    if (mending) expectWithin(back, mending - 100, mended + HEARTBEAT_MS, "back");
    else expect(back).toBeUndefined();
  }
  if (whom !== "writer") return;
  const { lost, followers, movedTo } = fault;
  expectWithin(step(RegExp(`^[^${lost}] noticed that ${lost} `)), began, applied + 2 * HEARTBEAT_MS, "noticed");
  if (mode === "active-passive") expectWithin(step(RegExp(`took over from ${lost}`)), applied, resumed, "takeover");
  expect(shown.nodes[0]).toContain(`It had ${followers} followers; ${followers} moved to ${listed(movedTo)}.`);
}

function checkFailovers(incidents: ShownIncident[], witness: Witness, mode: string) {
  const others = new Set(incidents);
  for (const fault of witness.faults) {
    const shown = incidents.find(({ steps }) => fault.began - HEARTBEAT_MS <= steps[0].at);
    if (!shown) throw new Error(`no incident tells ${JSON.stringify(fault)}`);
    checkIncident(shown, fault, witness, mode);
    others.delete(shown);
  }
  // A busy machine may cause further incidents, but then the client has seen trouble too.
  const troubled = witness.writes.filter(({ sent, ended, acceptedBy }) => !acceptedBy || 500 < ended - sent);
  for (const { cause, steps } of others) {
    const isSeen = troubled.some(({ sent }) => Math.abs(sent - steps[0].at) < HEARTBEAT_MS);
    expect(isSeen || steps[0].at < witness.writes[0].sent, `${cause} is not invented`).toBe(true);
  }
}

async function checkUptime(page: Page, incidents: ShownIncident[], started: { from: number; to: number }) {
  const opened = Date.now();
  await page.getByRole("link", { name: "Uptime", exact: true }).click();
  const outages = incidents.filter(({ max }) => max).reverse();
  await expect.poll(() => rowsOf(page, "#outages")).toEqual(outages.map((it) => [it.start, it.cause, it.words]));
  const total = boundsIn(await page.locator(".call-sum").innerText());
  const sum = (bound: "min" | "max") => outages.reduce((sum, outage) => sum + outage[bound], 0);
  const rounding = 100 * outages.length;
  expectWithin(total.min, sum("min") - 1, sum("min") + rounding, "the least downtime");
  expectWithin(total.max, sum("max") - rounding, sum("max") + 1_000, "the most downtime");
  const share = Number.parseFloat(await page.locator("#uptime .answer b").first().innerText()) / 100;
  const least = 1 - total.max / (opened - started.to - HEARTBEAT_MS);
  expectWithin(share, least, 1 - total.min / (Date.now() - started.from), "the share");
}

async function checkNodes(page: Page, { lost, began, applied, followers, movedTo }: Fault) {
  await page.getByRole("link", { name: "Nodes", exact: true }).click();
  await expect(page.locator("#health")).toContainText(`2 of 3 nodes run. Writes are accepted. ${lost} has been down`);
  const card = page.locator("#nodes li", { hasText: `${lost} is down` });
  const heard = timeOf((await card.locator("small").innerText()).replace("last heard ", ""));
  expectWithin(heard, began - HEARTBEAT_MS - 1_000, applied + 300, "last heard, to the second");
  await expect(card).toContainText(`Its ${followers} followers moved to ${listed(movedTo)}.`);
}

const SETUPS = [
  { store: "PostgreSQL", mode: "active-passive", tag: ["@quick"] },
  { store: "PostgreSQL", mode: "active-active", tag: [] },
  { store: "JetStream", mode: "active-passive", tag: [] },
  { store: "JetStream", mode: "active-active", tag: ["@quick"] },
  { store: "Disk", mode: "alone", tag: [] },
] as const;

for (const { store, mode, tag } of SETUPS) {
  test(`${store}, ${mode}: the pages tell kills and freezes as a client saw them`, { tag: [...tag] }, async ({
    page,
  }) => {
    test.setTimeout(300_000);
    // These modules handle signals, which the other specs must not get.
    const { Cluster } = await import("../cluster/cluster.mjs");
    const { Disk, JetStream, Postgres } = await import("../cluster/stores.mjs");
    const { Witness } = await import("../cluster/witness.mjs");
    const stores = { Disk: new Disk(), JetStream: new JetStream({ servers: 1 }), PostgreSQL: new Postgres() };
    const isAlone = mode === "alone";
    const cluster = new Cluster();
    let witness: Witness | undefined;
    try {
      const from = Date.now();
      await cluster.start(stores[store], { rate: 0, ...(isAlone ? { count: 1 } : { options: ["--mode", mode] }) });
      const started = { from, to: Date.now() };
      witness = new Witness(cluster);
      // The kill of all nodes comes last, so every story has outlived a restart.
      for (const whom of isAlone ? ["all"] : ["writer", "store", "all"]) {
        for (const how of ["freeze", "kill"]) {
          await witness.cause(how, whom);
          await witness.mend();
        }
      }
      const lasting = isAlone ? undefined : await witness.cause("kill", "writer");
      const running = cluster.nodes.filter(({ pid }) => pid);
      await expect(async () => {
        const histories = await Promise.all(running.map((node) => node.ask("/status/history")));
        for (const { incidents } of histories) expect(incidents).toEqual(histories[0].incidents);
      }).toPass({ timeout: 20_000 });

      await page.goto(`${running[0].url}/#/cluster/failovers`);
      const incidents = await readIncidents(page);
      await test.info().attach("record", { body: JSON.stringify({ incidents, faults: witness.faults }) });
      checkFailovers(incidents, witness, mode);
      expect((await new AxeBuilder({ page }).analyze()).violations).toEqual([]);
      await checkUptime(page, incidents, started);
      if (lasting) await checkNodes(page, lasting);
    } finally {
      await witness?.end();
      await cluster.end();
    }
  });
}
