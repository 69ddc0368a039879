/** Conditional content and keyed lists. */
import { computed, effect, signal } from "alien-signals";
import { onCleanup, type Signal, scope, untracked } from "./scope.js";

/**
 * Renders `build`, and rebuilds it whenever a signal that it read changes. For parts that change rarely. The focus
 * moves to the control at the same position in the new content, so that a keyboard user keeps their place.
 */
export function slot(build: () => Element | undefined): DocumentFragment {
  const marker = document.createComment("");
  const fragment = document.createDocumentFragment();
  fragment.append(marker);
  let currentElement: Element | undefined;
  effect(() => {
    const next = build();
    const focusedIndex = currentElement?.contains(document.activeElement)
      ? controlsIn(currentElement).findIndex(hasFocus)
      : -1;
    currentElement?.remove();
    currentElement = next;
    if (!next) return;
    marker.before(next);
    if (focusedIndex >= 0) untracked(() => controlsIn(next)[focusedIndex]?.focus({ preventScroll: true }));
  });
  return fragment;
}

const controlsIn = (part: Element) => [...part.querySelectorAll<HTMLElement>("a, button, input, select")];
const hasFocus = (control: Element): boolean => control === document.activeElement;

/** Like {@link slot}, but rebuilds only when `value` changes, whatever `build` reads. */
export function keyed<T>(value: () => T, build: (value: T) => Element | undefined): DocumentFragment {
  const current = computed(() => value());
  return slot(() => {
    const currentValue = current();
    let element: Element | undefined;
    onCleanup(scope(() => void (element = build(currentValue))));
    return element;
  });
}

interface Row<T> {
  readonly item: Signal<T>;
  readonly element: Element;
  readonly dispose: () => void;
}

/**
 * Fills `parent` with one element per item. Elements are reused by key, so focus and scroll positions survive updates.
 *
 * @param options.build receives a signal, because the item for a key can change
 * @returns `parent`
 */
export function each<T, P extends Element>(options: {
  parent: P;
  items: () => readonly T[];
  key: (item: T) => string | number;
  build: (item: Signal<T>) => Element;
}): P {
  const { parent, items, key, build } = options;
  const rows = new Map<string | number, Row<T>>();
  effect(() => {
    const list = items();
    untracked(() => {
      dropRows(rows, new Set(list.map(key)));
      let nextElement = parent.firstElementChild;
      for (const item of list) {
        const row = rows.get(key(item)) ?? newRow(item, build);
        rows.set(key(item), row);
        row.item(item);
        if (nextElement === row.element) nextElement = nextElement.nextElementSibling;
        else parent.insertBefore(row.element, nextElement);
      }
    });
  });
  onCleanup(() => dropRows(rows, new Set()));
  return parent;
}

// A row has its own scope, because it lives as long as its key, not just for one run of the effect that created it.
function newRow<T>(first: T, build: (item: Signal<T>) => Element): Row<T> {
  const item = signal(first);
  const elements: Element[] = [];
  const dispose = scope(() => elements.push(build(item)));
  const [element] = elements;
  if (!element) throw new Error("a row without an element");
  return { item, element, dispose };
}

function dropRows<T>(rows: Map<string | number, Row<T>>, keptKeys: ReadonlySet<string | number>): void {
  for (const [id, row] of rows) {
    if (keptKeys.has(id)) continue;
    row.dispose();
    row.element.remove();
    rows.delete(id);
  }
}
