/** Round axis limits, which stay put when the data changes slightly. */

const steps = [1, 1.5, 2, 3, 4, 5, 6, 8, 10];

/** Returns the smallest round number that is at least `value`. */
export function roundUp(value: number): number {
  if (!(value > 0)) return 1;
  const decade = 10 ** Math.floor(Math.log10(value));
  const step = steps.find((factor) => factor * decade >= value * 0.999_999) ?? 10;
  return step * decade;
}

/** For bytes: rounds up to 1 or 1.5 times a power of two. */
export function roundUpBytes(value: number): number {
  const power = 2 ** Math.floor(Math.log2(Math.max(1, value)));
  return [1, 1.5, 2].map((factor) => factor * power).find((end) => end >= value) ?? 2 * power;
}

/** Tick spacings for an axis of bytes. */
export const byteSteps: readonly number[] = Array.from({ length: 50 }, (_, exponent) => 2 ** exponent);

/** Whether a value is a power of ten, within rounding error. */
export function isDecade(value: number): boolean {
  const exponent = Math.log10(value);
  return Math.abs(exponent - Math.round(exponent)) < 1e-9;
}

/** Whole decades around all values, at least one: for logarithmic axes. */
export function decades(min: number, max: number): [number, number] {
  const low = 10 ** Math.floor(Math.log10(min));
  const high = 10 ** Math.ceil(Math.log10(max));
  return [low, high > low ? high : low * 10];
}
