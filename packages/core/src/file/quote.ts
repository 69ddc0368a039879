// JSON escapes the other control characters, but not DEL and C1, which terminals also interpret.
const unescapedControl = /[\u007f-\u009f]/gu;

/** Quotes a name for a message: escapes control characters, and shortens it to fit on a line. */
export function quote(text: string): string {
  const json = JSON.stringify(text.length > 80 ? `${text.slice(0, 77)}...` : text);
  return json.replace(unescapedControl, (control) => `\\u00${control.charCodeAt(0).toString(16)}`);
}

/** The beginning of a parsed JSON value, for a message. Printing all of a deeply nested one would overflow the stack. */
export function quoteJson(value: unknown): string {
  const lengthMax = 200;
  let values = 0;
  return JSON.stringify(value ?? null, (_name, part: unknown) => (++values > lengthMax ? null : part)).slice(
    0,
    lengthMax,
  );
}

/** Room for two names of the greatest length, and advice. */
const answerCharsMax = 4096;

/** For the text of an error that may repeat a request. It keeps both ends, since the advice comes last. */
export function abridged(text: string): string {
  if (text.length <= answerCharsMax) return text;
  const head = text.slice(0, answerCharsMax / 2).replace(/[\ud800-\udbff]$/, "");
  const tail = text.slice(-answerCharsMax / 2).replace(/^[\udc00-\udfff]/, "");
  return `${head}...${tail}`;
}
