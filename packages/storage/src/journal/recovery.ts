import { corrupt } from "@quorumfs/core";
import type { FrameCipher } from "../encryption/frame-cipher.js";
import { decodeFrame, decodeCorrectedFrame, type Frame, frameAlign } from "./frame.js";
import { rebuiltFrame } from "./parity.js";

/**
 * Returns the journal frames that the tables lack, in order.
 *
 * A frame is written only once the previous one is durable, so a crash can damage only the last frame, which was never
 * acknowledged. A gap before a later frame means that acknowledged data was lost, and a node that has forgotten a vote
 * must not keep voting. A single flipped bit is corrected anywhere, and a frame with parity may lose a block.
 *
 * @param options.segments the full contents of all segments
 * @param options.applied number of the last frame that is in the tables
 * @throws QuorumError `corrupt`
 */
export function framesToReplay(options: {
  readonly segments: readonly Buffer[];
  readonly salt: Uint8Array;
  readonly applied: number;
  /** Undefined if the frames are not encrypted. */
  readonly cipher?: FrameCipher | undefined;
  /** For a caller that knows of the loss: returns the frames before a gap. */
  readonly stopsAtGap?: boolean;
}): readonly Frame[] {
  const { segments, salt, applied, cipher } = options;
  const frames = segments
    .flatMap((segment) => framesIn(segment, salt, cipher))
    .filter(({ number }) => number > applied)
    .sort((a, b) => a.number - b.number);
  const gap = frames.findIndex(({ number }, index) => number !== applied + 1 + index);
  if (gap < 0) return frames;
  if (options.stopsAtGap) return frames.slice(0, gap);
  throw corrupt(
    `the journal has frame ${frames[gap]?.number} but not frame ${applied + 1 + gap}: acknowledged writes were lost`,
  );
}

/** Tries every offset at which a frame may start, including those after a damaged frame. */
export function framesIn(segment: Buffer, salt: Uint8Array, cipher: FrameCipher | undefined): Frame[] {
  const frames: Frame[] = [];
  const decodeRebuilt = (offset: number) => {
    const bytes = rebuiltFrame(segment, offset, salt);
    const frame = bytes && decodeFrame(bytes, 0, salt, cipher)?.frame;
    return frame && { frame, end: offset + bytes.length + frameAlign };
  };
  for (let [offset, lastEnd] = [0, 0]; offset < segment.length;) {
    // The next frame begins at the end of the last one, or behind its parity. The first begins behind the label.
    const isExpected = offset <= lastEnd + frameAlign;
    const decoded =
      decodeFrame(segment, offset, salt, cipher) ??
      (isExpected ? decodeRebuilt(offset) : undefined) ??
      decodeCorrectedFrame(segment, offset, salt, cipher);
    if (decoded) frames.push(decoded.frame);
    lastEnd = decoded?.end ?? lastEnd;
    offset = decoded?.end ?? offset + frameAlign;
  }
  return frames;
}
