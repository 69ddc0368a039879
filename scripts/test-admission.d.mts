export default class Admission {
  constructor(config: unknown, options?: { readTimes?: () => { spareMs: number; usedMs: number } });
  onTestFileStart(): Promise<void>;
  onTestFileResult(): void;
}
