// Fits Playwright's WebDriver BiDi client to Firefox ESR.

import type { Browser, Locator } from "@playwright/test";

/** Playwright sends this command for every context, and fails if it is unknown, as it is to Firefox 153. */
const MEDIA_OVERRIDE = "emulation.setMediaFeaturesOverride";

interface BidiSession {
  send(method: string, params: unknown): Promise<unknown>;
}

/** The private part of a browser that leads to its session, in the version that `package.json` pins. */
interface Internals {
  _connection: { toImpl(browser: Browser): { _browserSession: BidiSession } };
}

/** Makes all sessions of this process leave the colour scheme alone. Firefox then stays light. */
export function skipMediaOverride(browser: Browser): void {
  const { _browserSession } = (browser as Browser & Internals)._connection.toImpl(browser);
  const sessions: BidiSession = Object.getPrototypeOf(_browserSession);
  const { send } = sessions;
  sessions.send = function (method, params) {
    return method === MEDIA_OVERRIDE ? Promise.resolve({}) : send.call(this, method, params);
  };
}

/** Taps an element, or clicks it in Firefox, where Playwright's `tap` does nothing. */
export function tap(element: Locator): Promise<void> {
  const isFirefox = element.page().context().browser()?.browserType().name() === "firefox";
  return isFirefox ? element.click() : element.tap();
}

/** Pastes a text over that of an editor. In Firefox, Playwright's `fill` leaves empty lines around it. */
export async function paste(editor: Locator, text: string): Promise<void> {
  await editor.press("ControlOrMeta+a");
  await editor.evaluate((element, text) => {
    const clipboardData = new DataTransfer();
    clipboardData.setData("text/plain", text);
    element.dispatchEvent(Object.assign(new Event("paste", { bubbles: true, cancelable: true }), { clipboardData }));
  }, text);
}
