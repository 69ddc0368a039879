/** A browser's upload, whose fields take the place of headers. */
import type { Manner } from "./manners.js";
import { type Pairs, signForm } from "./signing.js";

const boundary = "----boundary";
export const formType = `multipart/form-data; boundary=${boundary}`;

export function formOf(upload: { bucket: string; fields: Pairs; content: Buffer }, manner: Manner): Buffer {
  const { bucket, fields, content } = upload;
  const part = (parameters: string) => `--${boundary}\r\nContent-Disposition: form-data; ${parameters}\r\n\r\n`;
  const signed = manner.signature === "none" ? fields : signForm(bucket, fields, manner);
  const start = signed.map(([name, value]) => `${part(`name="${name}"`)}${value}\r\n`).join("");
  const fragments = [start, part('name="file"; filename="file"'), content, `\r\n--${boundary}--\r\n`];
  return Buffer.concat(fragments.map((fragment) => Buffer.from(fragment)));
}
