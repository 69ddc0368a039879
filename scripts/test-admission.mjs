// Decides how many test files run at once. Some keep two processors busy, and others wait for minutes, so any fixed number
// of workers either wastes the machine or starves its clusters. Two files always run. Another one starts only while the
// running ones leave processor time unused, and one that ends is replaced at once unless the processors were full.
//
// This is a reporter because Jest waits for those before it starts a file.
import { cpus } from "node:os";

const filesMin = 2;
/** Long enough for a file that has just started to show what it needs. */
const sampleMs = 1500;
const spareShareToAdd = 0.3;
const spareShareToReplace = 0.08;

/** Steps in the background give way at once, so their time is spare too. */
function processorTimes() {
  const sum = (msOf) => cpus().reduce((ms, { times }) => ms + msOf(times), 0);
  return { spareMs: sum(({ idle, nice }) => idle + nice), usedMs: sum(({ user, sys, irq }) => user + sys + irq) };
}

export default class Admission {
  #running = 0;
  #waiting = [];
  #timer;
  /** In the last sample. */
  #spareShare = 0;
  #readTimes;

  constructor(_config, { readTimes = processorTimes } = {}) {
    this.#readTimes = readTimes;
  }

  onTestFileStart() {
    return new Promise((start) => {
      this.#waiting.push(start);
      this.#admit();
    });
  }

  onTestFileResult() {
    this.#running -= 1;
    this.#admit(this.#spareShare >= spareShareToReplace);
  }

  #admit(hasSpareTime = false) {
    if (this.#waiting.length > 0 && (hasSpareTime || this.#running < filesMin)) {
      this.#running += 1;
      this.#waiting.shift()();
    }
    if (this.#waiting.length > 0 && this.#timer === undefined) this.#sample();
  }

  #sample() {
    const before = this.#readTimes();
    this.#timer = setTimeout(() => {
      this.#timer = undefined;
      const after = this.#readTimes();
      const [spareMs, usedMs] = [after.spareMs - before.spareMs, after.usedMs - before.usedMs];
      this.#spareShare = spareMs / (spareMs + usedMs);
      this.#admit(this.#spareShare >= spareShareToAdd);
    }, sampleMs);
  }
}
