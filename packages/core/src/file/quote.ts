// JSON escapes the other control characters, but not DEL and C1, which terminals also interpret.
const unescapedControl = /[\u007f-\u009f]/gu;

/** Quotes a name for a message: escapes control characters, and shortens it to fit on a line. */
export function quote(text: string): string {
  const json = JSON.stringify(text.length > 80 ? `${text.slice(0, 77)}...` : text);
  return json.replace(unescapedControl, (control) => `\\u00${control.charCodeAt(0).toString(16)}`);
}
