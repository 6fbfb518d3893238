import { defineConfig, type Project } from "@playwright/test";

const address = `http://127.0.0.1:${process.env.DASHBOARD_PORT ?? 4790}`;

const launchOptions = {
  executablePath: process.env.CHROMIUM ?? "/usr/bin/chromium",
  args: [
    "--disable-gpu",
    "--disable-quic",
    "--no-first-run",
    "--disable-background-networking",
    "--disable-component-update",
    "--disable-sync",
  ],
};

const chromium: Project = { name: "chromium" };

const firefox: Project = {
  name: "firefox",
  grep: /@firefox/,
  use: {
    browserName: "firefox",
    // This channel drives a stock Firefox through WebDriver BiDi. The default needs Playwright's patched build.
    channel: "moz-firefox",
    launchOptions: { executablePath: process.env.FIREFOX },
  },
};

export default defineConfig({
  testDir: ".",
  testIgnore: "example/**",
  forbidOnly: true,
  fullyParallel: true,
  workers: 2,
  reporter: "list",
  // The limits are generous, because two slow cores run two browsers and other programs.
  timeout: 90_000,
  expect: { timeout: 20_000 },
  use: {
    baseURL: address,
    launchOptions,
    // A service worker would answer from its cache, and bypass the responses that specs provide.
    serviceWorkers: "block",
    // Recording traces slows every test. To see more of a failure, run it with `--trace on`.
    screenshot: "only-on-failure",
  },
  projects: process.env.FIREFOX ? [chromium, firefox] : [chromium],
  webServer: {
    command: "node server.mjs",
    url: address,
  },
});
