/** The flags for a website in `bucket set`, and how the setting is shown. */
import type { WebsiteSettings } from "@quorumfs/client";
import { countText, invalidArgument } from "@quorumfs/core";

const text = { type: "string", requiresArg: true } as const;

export const websiteOptions = {
  website: { type: "boolean", describe: "Serve its public files as a website; --no-website ends that" },
  "website-index": { ...text, describe: "The file that stands for its folder; default: index.html" },
  "website-error": { ...text, describe: "Path of the page for missing and private files, or none" },
  "website-redirect": { ...text, describe: "Send all visitors to this host instead, like https://www.example.com" },
} as const;

type Values = { readonly website?: boolean | undefined } & {
  readonly [Flag in `website-${"index" | "error" | "redirect"}`]?: string | undefined;
};

/** @returns null to remove the setting, undefined to leave it @throws QuorumError `invalid_argument` */
export function websiteOf(values: Values, before: WebsiteSettings = {}): WebsiteSettings | null | undefined {
  const { website, "website-index": index, "website-error": error, "website-redirect": target } = values;
  const hasDocuments = (index ?? error) !== undefined;
  if (website === false) {
    if (hasDocuments || target !== undefined) throw invalidArgument("--no-website contradicts the other website flags");
    return null;
  }
  if (target !== undefined) {
    if (hasDocuments) throw invalidArgument("a website that redirects all visitors has no documents");
    const protocol = (["http", "https"] as const).find((name) => target.startsWith(`${name}://`));
    return { redirectAll: { host: target.replaceAll(/^https?:\/\/|\/$/g, ""), ...(protocol && { protocol }) } };
  }
  if (!website && !hasDocuments) return undefined;
  const errorPath = error === "none" ? undefined : (error ?? before.error);
  return {
    index: index ?? before.index ?? "index.html",
    ...(errorPath !== undefined && { error: errorPath }),
    ...(before.redirects && { redirects: before.redirects }),
  };
}

export function websiteLines({ index, error, redirects, redirectAll }: WebsiteSettings): string[] {
  if (redirectAll)
    return [`redirects to ${redirectAll.protocol ? `${redirectAll.protocol}://` : ""}${redirectAll.host}`];
  return [
    `only public files; ${index} for folders${error ? `, ${error} for errors` : ""}`,
    ...(redirects ? [countText(redirects.length, "redirect rule")] : []),
  ];
}
