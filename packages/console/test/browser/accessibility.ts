import { join } from "node:path";
import { expect } from "@jest/globals";
import { isSoak } from "@quorumfs/test-support/suite";
import axe from "axe-core";
import type { Locator, Page } from "playwright-core";

export const screens = [
  { width: 1440, height: 900, colorScheme: "light" },
  { width: 390, height: 844, colorScheme: "dark" },
] as const;

export async function useScreen(page: Page, { colorScheme, ...size }: (typeof screens)[number]): Promise<void> {
  await page.setViewportSize(size);
  await page.emulateMedia({ colorScheme });
}

/** Does nothing unless `QUORUMFS_TEST_SCREENSHOTS` names a folder. */
export async function saveScreenshot(page: Page, name: string): Promise<void> {
  const folder = process.env["QUORUMFS_TEST_SCREENSHOTS"];
  if (!folder) return;
  // For a dialog or a long list, the first screen is enough.
  const fullPage = await page.evaluate<boolean>(
    "!document.querySelector('dialog') && document.body.scrollHeight < 3000",
  );
  await page.screenshot({
    path: join(folder, `${name}-${page.viewportSize()?.width}.png`),
    fullPage,
    caret: "initial",
  });
}

/**
 * Checks the page as it is now: no axe violations (WCAG A and AA, and best practices), and no sideways scrolling.
 *
 * @param name of the screenshot, for {@link saveScreenshot}
 */
export async function expectAccessible(page: Page, name: string): Promise<void> {
  await saveScreenshot(page, name);
  if (await page.evaluate<boolean>("!window.axe")) await page.evaluate(axe.source);
  const options: axe.RunOptions = { resultTypes: ["violations"], preload: false };
  const violations = await page.evaluate<axe.Result[]>(
    `axe.run(${JSON.stringify(options)}).then((all) => all.violations)`,
  );
  expect(
    violations.flatMap(({ id, nodes }) =>
      nodes.map(({ html, failureSummary }) => `${name}: ${id}: ${html} ${failureSummary}`),
    ),
  ).toEqual([]);
  expect(await page.evaluate("document.documentElement.scrollWidth - document.documentElement.clientWidth")).toBe(0);
}

/** Ends on the desktop's screen. */
export async function expectAccessibleOnAllScreens(page: Page, name: string): Promise<void> {
  for (const screen of screens.toReversed()) {
    await useScreen(page, screen);
    await expectAccessible(page, name);
  }
}

/** For further states and dialogs of a view, which only the soak suite checks. Always ends on the desktop's screen. */
export function expectAccessibleInSoak(page: Page, name: string): Promise<void> {
  return isSoak ? expectAccessibleOnAllScreens(page, name) : useScreen(page, screens[0]);
}

const tabsMax = 80;

/** Reaches a control with the Tab key alone, and presses a key on it. */
export async function pressByKeyboard(control: Locator, key = "Enter"): Promise<void> {
  const page = control.page();
  await control.and(page.locator(":not(:disabled)")).waitFor();
  for (let tabs = 0; tabs < tabsMax; tabs += 1) {
    const position = await control.evaluate((element: PageElement) =>
      element.compareDocumentPosition(element.ownerDocument.activeElement),
    );
    if (position === 0) return page.keyboard.press(key);
    await page.keyboard.press(position & following ? "Shift+Tab" : "Tab");
  }
  throw new Error(`the Tab key does not reach ${await control.innerText()}`);
}

/** Toggles a checkbox, or picks a radio button with the arrow keys, after reaching it with the Tab key alone. */
export async function chooseByKeyboard(input: Locator): Promise<void> {
  if ((await input.getAttribute("type")) !== "radio") return pressByKeyboard(input, "Space");
  const group = input.page().locator(`[name="${await input.getAttribute("name")}"]`);
  await pressByKeyboard(group.and(input.page().locator(":checked")), "ArrowRight");
  for (let left = await group.count(); left > 0 && !(await input.isChecked()); left -= 1) {
    await input.page().keyboard.press("ArrowRight");
  }
  expect(await input.isChecked()).toBe(true);
}

/** `Node.DOCUMENT_POSITION_FOLLOWING`. Tests are compiled without the types of the DOM. */
const following = 4;

interface PageElement {
  readonly ownerDocument: { readonly activeElement: unknown };
  compareDocumentPosition(other: unknown): number;
}
