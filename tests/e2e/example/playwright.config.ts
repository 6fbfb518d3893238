import { defineConfig } from "@playwright/test";
import dashboard from "../playwright.config.js";

export default defineConfig({
  forbidOnly: true,
  grepInvert: process.env.EVERVIEW_FULL ? [] : /@full/,
  fullyParallel: true,
  workers: 2,
  reporter: "list",
  outputDir: "../test-results/example",
  timeout: 180_000,
  expect: dashboard.expect,
  use: { launchOptions: dashboard.use?.launchOptions, actionTimeout: 20_000, screenshot: "only-on-failure" },
});
