/** All buckets at `#/buckets`, one of them at `#/buckets/NAME`. */
import { route } from "../router.js";
import { keyed } from "../ui/dynamic.js";
import { h } from "../ui/h.js";
import { bucketPage } from "./bucket/page.js";
import { bucketList } from "./buckets/list.js";

export function bucketsView(): HTMLElement {
  const name = (): string => route().segments[0] ?? "";
  return h(
    "div",
    { class: "view" },
    keyed(name, (bucket) => (bucket === "" ? bucketList() : bucketPage(bucket))),
  );
}
