// Decides how many test files run at once. Some keep two processors busy, and others wait for minutes, so any fixed number
// of workers either wastes the machine or starves its clusters. Two files always run. Another one starts only while the
// running ones leave processor time unused.
//
// This is a reporter because Jest waits for those before it starts a file.
import { cpus } from "node:os";

const filesMin = 2;
/** Long enough for a file that has just started to show what it needs. */
const sampleMs = 1500;
const spareShareMin = 0.3;

/** Steps in the background give way at once, so their time is spare too. */
function processorTimes() {
  const sum = (msOf) => cpus().reduce((ms, { times }) => ms + msOf(times), 0);
  return { spareMs: sum(({ idle, nice }) => idle + nice), usedMs: sum(({ user, sys, irq }) => user + sys + irq) };
}

export default class Admission {
  #running = 0;
  #waiting = [];
  #timer;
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
    this.#admit();
  }

  #admit(hasSpareTime = false) {
    if (this.#waiting.length > 0 && (hasSpareTime || this.#running < filesMin)) {
      this.#running += 1;
      this.#waiting.shift()();
    }
    clearTimeout(this.#timer);
    if (this.#waiting.length === 0) return;
    const before = this.#readTimes();
    this.#timer = setTimeout(() => {
      const after = this.#readTimes();
      const [spareMs, usedMs] = [after.spareMs - before.spareMs, after.usedMs - before.usedMs];
      this.#admit(spareMs / (spareMs + usedMs) >= spareShareMin);
    }, sampleMs);
  }
}
