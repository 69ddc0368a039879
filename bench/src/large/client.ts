/** The client of `bench large`: a process of its own, so that its CPU time and memory are those of the SDK. */
import { connect, type QuorumFs } from "@quorumfs/client";
import type { TaskReply } from "../task-process.js";
import { content, prepareContent } from "./content.js";
import type { Task, TaskDone } from "./tasks.js";
import { timed } from "./timed.js";

let client: QuorumFs | undefined;

// Only the parent sends messages, and each is a task.
process.on("message", (task: Task) => {
  void answer(task);
});
process.on("disconnect", () => process.exit());

async function answer(task: Task): Promise<void> {
  process.send?.(await reply(task));
}

async function reply(task: Task): Promise<TaskReply<TaskDone>> {
  try {
    return { done: await perform(task) };
  } catch (thrown) {
    return { failed: thrown instanceof Error ? (thrown.stack ?? thrown.message) : String(thrown) };
  }
}

async function perform(task: Task): Promise<TaskDone> {
  if (task.kind === "connect") {
    client = await connect({ endpoints: [task.endpoint] });
    prepareContent();
    return { elapsedMs: 0, bytes: 0, latenciesMs: [] };
  }
  if (!client) throw new Error("not connected");
  const connected = client;
  const { bytes } = task;
  switch (task.kind) {
    case "upload":
      return timed(task.names, bytes, task.inFlight, async (name) => {
        await connected.put(name, content(bytes));
      });
    case "download":
      return timed(task.names, bytes, task.inFlight, async (name) => {
        const { body } = await connected.read(name);
        let got = 0;
        for await (const fragment of body) got += fragment.byteLength;
        if (got !== bytes) throw new Error(`${name}: got ${got} of ${bytes} bytes`);
      });
    case "delete":
      return timed(task.names, bytes, task.inFlight, async (name) => {
        await connected.delete(name);
      });
    case "append":
      return timed(new Array<string>(task.times).fill(task.name), bytes, 1, async (name) => {
        await connected.append(name, content(bytes));
      });
    case "firstByte":
      return firstBytes(connected, task);
  }
}

// Each step lands in a different chunk, at a different offset.
const step = 17_000_003;

async function firstBytes(connected: QuorumFs, task: Extract<Task, { kind: "firstByte" }>): Promise<TaskDone> {
  const { name, bytes, times } = task;
  const latenciesMs: number[] = [];
  let got = 0;
  const startedAt = performance.now();
  for (let index = 0; index < times; index += 1) {
    const begunAt = performance.now();
    const { body } = await connected.read(name, { offset: (index * step) % bytes });
    const reader = body.getReader();
    const { value } = await reader.read();
    latenciesMs.push(performance.now() - begunAt);
    got += value?.byteLength ?? 0;
    await reader.cancel();
  }
  return { elapsedMs: performance.now() - startedAt, bytes: got, latenciesMs };
}
