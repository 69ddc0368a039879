import { mkdtemp, readdir, readFile, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, beforeEach, describe, expect, it } from "@jest/globals";
import { uploadCheckpoints } from "../../src/adapters/upload-checkpoints.js";

const key = { clusterId: "c", name: "files/a", path: "/a", size: 1, modifiedMs: 1 };

describe("upload checkpoints", () => {
  let directory: string;
  beforeEach(async () => {
    directory = await mkdtemp(join(tmpdir(), "quorumfs-"));
  });
  afterEach(() => rm(directory, { recursive: true, force: true }));

  const begin = (resume: boolean) => uploadCheckpoints({ XDG_STATE_HOME: directory }).begin(key, { resume });

  it("record whether the earlier process had started to commit", async () => {
    const first = await begin(false);
    const second = await begin(true);
    expect(second).toMatchObject({ requestId: first.requestId, isResumed: true, mayHaveRun: false });
    second.committing();
    expect(await begin(true)).toMatchObject({ requestId: first.requestId, isResumed: true, mayHaveRun: true });
    // The flag survives any number of resumes.
    expect(await begin(true)).toMatchObject({ mayHaveRun: true });
    expect(await begin(false)).toMatchObject({ isResumed: false, mayHaveRun: false });
  });

  it("that do not say how far they got are treated as possibly committed", async () => {
    await begin(false);
    const uploads = join(directory, "quorumfs", "uploads");
    const [name = ""] = await readdir(uploads);
    const checkpoint = JSON.parse(await readFile(join(uploads, name), "utf8")) as Record<string, unknown>;
    delete checkpoint["isCommitting"];
    await writeFile(join(uploads, name), JSON.stringify(checkpoint));
    expect(await begin(true)).toMatchObject({ isResumed: true, mayHaveRun: true });
  });
});

describe("upload checkpoints of a user without a home directory", () => {
  it.each([
    [
      "unknown to the system",
      () => {
        throw new Error("uv_os_homedir returned ENOENT");
      },
    ],
    ["HOME is empty", () => ""],
  ])("%s: only saving a checkpoint fails, and the error says what to set", async (_, home) => {
    const checkpoints = uploadCheckpoints({}, home);
    await expect(checkpoints.begin(key, { resume: false })).rejects.toThrow(
      "this user has no home directory; set HOME or XDG_STATE_HOME",
    );
  });
});
