/** Whether gateways serve a bucket as a website. */
import { signal } from "alien-signals";
import type { BucketDetails, BucketSettingsChange } from "../../../../src/api/index.js";
import { slot } from "../../ui/dynamic.js";
import { fieldRow, selectField, textField } from "../../ui/fields.js";
import { plural } from "../../ui/format.js";
import { h } from "../../ui/h.js";
import { segmented } from "../../ui/segmented.js";
import { type EditedBucket, type SettingRow, settingsDialog } from "./edited-bucket.js";

export const websiteRow: SettingRow = { title: "Website", text: websiteText, change: changeWebsite };

function websiteText({ settings: { website }, websiteAddress }: BucketDetails): string {
  if (!website) return "Off.";
  const { index, error, redirects, redirectAll } = website;
  const where = websiteAddress ? ` The site is ${websiteAddress}` : "";
  if (redirectAll) return `Redirects to ${redirectAll.host}.${where}`;
  const parts = [
    `${index} for folders`,
    error && `${error} for errors`,
    redirects && plural(redirects.length, "redirect rule"),
  ];
  return `Serves the public files, with ${parts.filter(Boolean).join(", ")}.${where}`;
}

function changeWebsite(bucket: EditedBucket): Promise<void> {
  const before = bucket.details().settings.website;
  const { redirects, redirectAll } = before ?? {};
  const mode = signal<"off" | "files" | "redirect">(redirectAll ? "redirect" : before ? "files" : "off");
  const [index, error, host] = [
    signal(before?.index ?? "index.html"),
    signal(before?.error ?? ""),
    signal(redirectAll?.host ?? ""),
  ];
  const protocol = signal<"" | "http" | "https">(redirectAll?.protocol ?? "");
  const fields = {
    off: () => undefined,
    files: () =>
      fieldRow(
        textField({ label: "Index document", value: index, input: { required: true } }),
        textField({ label: "Error document", value: error, input: { placeholder: "none" } }),
      ),
    redirect: () =>
      fieldRow(
        selectField({
          label: "Protocol",
          value: protocol,
          choices: [
            ["", "unchanged"],
            ["http", "http"],
            ["https", "https"],
          ],
        }),
        textField({ label: "Host", value: host, input: { required: true, placeholder: "www.example.com" } }),
      ),
  };
  const flag = (name: string) => h("code", { class: "nowrap" }, name);
  const change = (): BucketSettingsChange => {
    const scheme = protocol();
    if (mode() === "off") return { website: null };
    if (mode() === "redirect")
      return { website: { redirectAll: { host: host(), ...(scheme && { protocol: scheme }) } } };
    return { website: { index: index(), ...(error() && { error: error() }), ...(redirects && { redirects }) } };
  };
  return settingsDialog(bucket, {
    title: "Website",
    build: () => [
      segmented({
        label: "Visitors get",
        labelled: true,
        value: mode,
        choices: [
          { value: "off", label: "nothing" },
          { value: "files", label: "public files" },
          { value: "redirect", label: "a redirect" },
        ],
      }),
      slot(() => fields[mode()]()),
      h(
        "p",
        { class: "muted" },
        "This makes no file public. A gateway needs ",
        flag("--website-port"),
        " or ",
        flag("--website-domain"),
        ".",
      ),
    ],
    request: () => ({ change: change() }),
  });
}
