/** Just enough of HTTP/2 to make a server answer. Servers of all releases do so in plaintext too, and without a key. */

export const frameTypes = { settings: 4, ping: 6 };

/** A client's first bytes. The server's first frame is then one of settings. */
export const greeting = Buffer.concat([
  Buffer.from("PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n"),
  frame(frameTypes.settings, Buffer.alloc(0)),
]);

export function frame(type: number, payload: Buffer): Buffer {
  const header = Buffer.alloc(9);
  header.writeUIntBE(payload.length, 0, 3);
  header[3] = type;
  return Buffer.concat([header, payload]);
}
