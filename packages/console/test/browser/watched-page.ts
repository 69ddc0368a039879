import type { Browser, Page } from "playwright-core";

export interface WatchedPage {
  readonly page: Page;
  /** Script errors, and violations of the content security policy. */
  readonly problems: string[];
  /** The origins that the page sent requests to. */
  readonly origins: Set<string>;
}

/** The browser also logs failed responses. They are ignored here, because the page reports them itself. */
const failedResponse = /^Failed to load resource/;

export async function openPage(
  browser: Browser,
  options: Parameters<Browser["newPage"]>[0] = {},
): Promise<WatchedPage> {
  const page = await browser.newPage({ viewport: { width: 1280, height: 800 }, ...options });
  const problems: string[] = [];
  const origins = new Set<string>();
  page.on("console", (message) => {
    const isBad = message.type() === "error" || message.type() === "warning";
    if (isBad && !failedResponse.test(message.text())) problems.push(message.text());
  });
  page.on("pageerror", (error) => problems.push(String(error)));
  page.on("request", (request) => origins.add(new URL(request.url()).origin));
  return { page, problems, origins };
}
