export interface Result {
  readonly passed: number;
  readonly failures: readonly { readonly name: string; readonly message: string }[];
  readonly skips: readonly { readonly name: string; readonly reason: string }[];
}
export function resultOf(report: unknown, expectedSkips?: readonly string[]): Result;
export function countsOf(result: Result): string;
export function summaryOf(result: Result): string[];
