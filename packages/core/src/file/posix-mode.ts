/**
 * The attribute `mode`, an `st_mode` with its file type. It is found in octal (`0100644`, or `100644` from rclone and
 * QuorumFS 0.7.0), and from s3fs in decimal (`33188`). Only one of the two readings gives the expected type.
 */

export const fileTypeBits = { file: 0o100000, directory: 0o040000, symlink: 0o120000 } as const;

/** Without the leading zero, s3fs would take the number for a decimal one. */
export function formatPosixMode(mode: number, type: keyof typeof fileTypeBits): string {
  return `0${(fileTypeBits[type] | (mode & 0o7777)).toString(8)}`;
}

/** @returns the mode without its type, or undefined unless the text is a mode of this type */
export function parsePosixMode(text: string | undefined, type: keyof typeof fileTypeBits): number | undefined {
  if (text === undefined || !/^\d{3,7}$/.test(text)) return undefined;
  const [octal, decimal] = [Number(`0o${text}`), Number(text)];
  const mode = [octal, decimal].find((reading) => (reading & ~0o7777) === fileTypeBits[type]);
  if (mode !== undefined) return mode & 0o7777;
  // s3fs can leave out a directory's type. Requiring all rights for the owner rules out an octal `755` or `700`.
  return type === "directory" && decimal <= 0o7777 && (decimal & 0o700) === 0o700 ? decimal : undefined;
}
