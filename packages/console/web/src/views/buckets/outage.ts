import { computed } from "alien-signals";
import { cluster } from "../../store.js";
import { slot } from "../../ui/dynamic.js";
import { note } from "../../ui/state.js";

/** Shows nothing while all files of the bucket can be read and written. */
export function outageNote(name: string): DocumentFragment {
  const outage = () => cluster()?.outages.find(({ bucket }) => bucket === name);
  const text = computed(() => outage()?.text ?? "");
  const tone = computed(() => (outage()?.unreadable ? "error" : "warning"));
  return slot(() => (text() === "" ? undefined : note(tone(), `Right now, this bucket ${text()}.`)));
}
