/**
 * Ranges of IP addresses in CIDR notation. An IPv4 address that is written as IPv6 (`::ffff:10.0.0.1`) counts as IPv4.
 * Core cannot import `BlockList` of Node.js, which also takes 1.2 µs to test an address, where this takes 0.4.
 */

export interface IpRange {
  /** 32 or 128. */
  readonly width: number;
  readonly prefixBits: number;
  readonly value: bigint;
}

/** Reads `10.0.0.0/8`, `2001:db8::/32` or a single address. @returns undefined if it is none of these */
export function parseIpRange(text: string): IpRange | undefined {
  const [, address = "", bits] = /^([^/]+)(?:\/(\d{1,3}))?$/.exec(text) ?? [];
  const width = address.includes(":") ? 128 : 32;
  const value = width === 32 ? parseV4(address) : parseV6(address);
  const prefixBits = Number(bits ?? width);
  if (value === undefined || prefixBits > width) return undefined;
  const isMapped = width === 128 && prefixBits >= 96 && value >> 32n === 0xffffn;
  return isMapped
    ? { width: 32, prefixBits: prefixBits - 96, value: value & 0xffffffffn }
    : { width, prefixBits, value };
}

export function isInRange(address: IpRange, { width, prefixBits, value }: IpRange): boolean {
  const shift = BigInt(width - prefixBits);
  return address.width === width && address.value >> shift === value >> shift;
}

const localRanges =
  "10.0.0.0/8 100.64.0.0/10 127.0.0.0/8 169.254.0.0/16 172.16.0.0/12 192.168.0.0/16 ::1 fc00::/7 fe80::/10"
    .split(" ")
    .flatMap((range) => parseIpRange(range) ?? []);

/** Whether this address is one that the internet does not route. */
export function isLocalAddress(text: string): boolean {
  const address = parseIpRange(text);
  return address !== undefined && localRanges.some((range) => isInRange(address, range));
}

/** The IP address in `ADDRESS`, `ADDRESS:PORT` or `[ADDRESS]:PORT`; undefined if there is none. */
export function ipAddressIn(text: string): string | undefined {
  const [, bracketed, withPort] = /^(?:\[(.*)\](?::\d+)?|([\d.]+):\d+)$/.exec(text) ?? [];
  const address = (bracketed ?? withPort ?? text).replace(/%.*$/, "").replace(/^::ffff:(?=\d+\.)/i, "");
  return !address.includes("/") && parseIpRange(address) ? address : undefined;
}

function parseV4(text: string): bigint | undefined {
  const bytes = text.split(".");
  if (bytes.length !== 4 || bytes.some((byte) => !/^(0|[1-9]\d{0,2})$/.test(byte) || Number(byte) > 255)) {
    return undefined;
  }
  return BigInt(bytes.reduce((value, byte) => value * 256 + Number(byte), 0));
}

function parseV6(text: string): bigint | undefined {
  const [, head = text, dotted] = /^(.*:)([^:]*\.[^:]*)$/.exec(text) ?? [];
  const tail = dotted === undefined ? 0n : parseV4(dotted);
  const halves = (dotted === undefined ? head : `${head}0:0`).split("::");
  const [left = [], right = []] = halves.map((half) => (half === "" ? [] : half.split(":")));
  const missing = 8 - left.length - right.length;
  if (tail === undefined || halves.length > 2 || (halves.length === 2 ? missing < 1 : missing !== 0)) return undefined;
  const groups = [...left, ...Array<string>(missing).fill("0"), ...right];
  if (groups.some((group) => !/^[0-9a-f]{1,4}$/i.test(group))) return undefined;
  return BigInt(`0x${groups.map((group) => group.padStart(4, "0")).join("")}`) | tail;
}
