/** Plays one case: sets the stores up, runs the command, and asks the oracle. */
import { randomBytes } from "node:crypto";
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { binary, Program } from "@quorumfs/test-support";
import { runAsUser } from "@quorumfs/test-support/cli";
import { Bucket, encryptedTelltale, telltale } from "./bucket.js";
import type { Case } from "./cases.js";
import { backupLine, type Command, placeOf, type Route } from "./commands.js";
import { chunksAdded, damage, filesIn } from "./damage.js";
import { differences, harms, leaks, look, type View } from "./oracle.js";
import { setUp } from "./set-up.js";
import { empty, type Stores } from "./stores.js";

interface Round {
  /** Whether no earlier run has written to the target. */
  readonly isFirst: boolean;
  /** Whether only the target has changed since the last run. */
  readonly isUnchanged?: boolean;
  readonly damaged?: Case["damage"];
  /** The files to damage, in the source or the target. */
  readonly chunks?: readonly string[];
  readonly killAfter?: number;
}

export const needlessFailure = "the exit code is not 0, with a full key and an empty target";

let caseCount = 0;

export class Play implements AsyncDisposable {
  /** Each is a broken promise. */
  readonly faults: string[] = [];
  /** The commands, with their exit codes and errors. */
  transcript = "";
  /** Such as `whole` or `killed`, to show how far the cases get. */
  readonly events = new Set<string>();
  readonly #command: Command;
  readonly #case: Case;
  readonly #route: Route;
  readonly #home: string;

  constructor(command: Command, given: Case, { stores, home }: { stores: Stores; home: string }) {
    const [from, to] = given.stores.map((name) => stores[name]);
    const name = `source-${++caseCount}`;
    const directory = mkdtempSync(join(home, "case-"));
    writeFileSync(join(directory, "backup.key"), randomBytes(32).toString("hex"), { mode: 0o600 });
    this.#route = {
      ...given,
      from: new Bucket(from, name),
      to: new Bucket(to, command.keepsName ? name : `target-${caseCount}`),
      directory,
    };
    [this.#command, this.#case, this.#home] = [command, given, home];
  }

  async run(): Promise<void> {
    const { from, to } = this.#route;
    const { source, laterWrites, damage: damaged, killAfter } = this.#case;
    // A store of plain files makes a directory of such a name, without its metadata.
    const storable = (writes) => writes.filter(({ path }) => !(to.store.isBasic && path?.endsWith("/")));
    await setUp(this.#command, this.#case, this.#route);
    let chunks = await chunksAdded(from.store, () => from.write(storable(source.writes)));
    const isRepeated = laterWrites !== undefined || damaged === "target";
    if (isRepeated) {
      const copied = await chunksAdded(to.store, () => this.#round({ isFirst: true }));
      const later = await chunksAdded(from.store, () => from.write(storable(laterWrites ?? [])));
      chunks = damaged === "target" ? copied : [...chunks, ...later];
    }
    await this.#round({ isFirst: !isRepeated, damaged, chunks, killAfter });
    const { isWithdrawn } = this.#case;
    const { isBasic, hasTags = !isBasic } = to.store;
    if (!isWithdrawn || !hasTags || this.#command.replaces?.(this.#case) || !this.events.has("whole") || damaged)
      return;
    const { versions } = await look(to);
    await to.withdraw(versions.filter((one) => one.isLatest && !one.path.endsWith("/")).map((one) => one.path));
    this.events.add("withdrawn");
    await this.#round({ isFirst: false, isUnchanged: true });
  }

  async #round({ isFirst, isUnchanged, damaged, chunks, killAfter }: Round): Promise<void> {
    const { from, to, consent } = this.#route;
    // These come before the damage, so that the store learns of it only through the command.
    const [intact, before] = await Promise.all([look(from), look(to)]);
    if (damaged === "source" || damaged === "target") await this.#damage(chunks);
    const source = damaged === "source" && this.#command.sharesBytes ? await look(from) : intact;
    const lookForLeaks = async () => {
      await to.store.settle();
      const after = await look(to, source.versions);
      if (!["--allow-exposure", "--skip-denied"].includes(consent))
        this.faults.push(...leaks({ source, before, after }));
      if (damaged !== "target") this.faults.push(...harms({ source, before, after }, { isUnchanged }));
      return after;
    };

    const backupCode = this.#command.backup ? await this.#backUp(damaged) : 0;
    const line = [...this.#command.copy(this.#route), ...(consent ? [consent] : [])];
    if (killAfter !== undefined) {
      await this.#kill(line, before.versions.length + before.markers.length + killAfter);
      await lookForLeaks();
    }
    const code = (await this.#execute(line)) || backupCode;
    // A bucket whose policy the import could not read stays closed until an operator opens it.
    if (consent === "--skip-denied") await to.store.cleaning.deleteBucketPolicy({ Bucket: to.name });
    const after = await lookForLeaks();

    this.events.add(code === 0 ? "whole" : "not whole");
    if (code === 0 && !isUnchanged) this.faults.push(...differences(source, after, this.#asked));
    if (isFirst && this.#mustSucceed(source)) {
      this.events.add("had to succeed");
      if (code !== 0) this.faults.push(needlessFailure);
    }
  }

  /** Without what the user has agreed to lose. */
  get #asked(): Set<string> {
    const { consent = "", key } = this.#case;
    const lost =
      {
        "--allow-plaintext": ["encryption"],
        // It also accepts that the key cannot see what a Deny may depend on.
        "--allow-exposure": key ? ["denials", "tags", "acl", "rights"] : ["denials"],
        "--allow-loss=versions": ["version", "settings for versions", "rights"],
        "--allow-loss=settings": ["settings", "rights"],
        "--allow-loss=acl": ["acl", "rights of anonymous"],
        "--allow-loss=users": ["rights of reader"],
      }[consent] ?? consent.split("=").slice(1);
    // By the manual, a restore closes a bucket that would show its files to more callers than the source did.
    if (this.transcript.includes("stays closed to all but you")) lost.push("rights");
    return new Set(this.#command.asked(this.#case).filter((part) => !lost.some((start) => part.startsWith(start))));
  }

  /** Whether nothing gives the command a reason to refuse. */
  #mustSucceed(source: View): boolean {
    const { key, target, lacksSecretsKey, source: plan } = this.#case;
    const { from, to } = this.#route;
    if (
      to.store.isBasic ||
      key ||
      target ||
      this.events.has("damaged") ||
      plan.denial?.in.endsWith("all but the admin")
    )
      return false;
    if (this.#command.backup && from.store.encryptsDisks && !to.store.encryptsDisks) return false;
    const isEncrypted =
      from.store.encryptsDisks ||
      source.settings["encryption of the bucket"] ||
      source.versions.some((one) => one.encryption);
    if (isEncrypted && (lacksSecretsKey || from.store.encryptions.some((one) => !to.store.encryptions.includes(one))))
      return false;
    return !this.#command.refuses?.(this.#case, source);
  }

  async #backUp(damaged: Case["damage"]): Promise<number> {
    const route = this.#route;
    const code = await this.#execute(this.#command.backup(route));
    const files = [...filesIn(placeOf(route))];
    const secret = route.from.store.encryptsDisks ? telltale : encryptedTelltale;
    if (route.consent !== "--allow-plaintext" && files.some((file) => readFileSync(file).includes(secret)))
      this.faults.push("leak: the backup has plain text of an encrypted file");
    if (damaged === "backup") await this.#damage(files.filter((file) => file.includes("/packs/")));
    // The nightly backup has met the new machine before the restore.
    if (damaged === "later restore point") {
      await this.#execute(backupLine(route, route.to));
      this.events.add("damaged");
    }
    return code;
  }

  async #damage(files: Iterable<string>): Promise<void> {
    if (await damage(files)) this.events.add("damaged");
  }

  get #environment(): Record<string, string> {
    const { from, to, directory } = this.#route;
    const alias = ({ store: { url, copier } }: Bucket) =>
      url.replace("//", `//${copier.accessKey}:${copier.secretKey}@`);
    // An import reads from S3, and `replicate` writes to it.
    const { copier } = (this.#command.makesBucket ? from : to).store;
    return {
      ...{ HOME: this.#home, XDG_CONFIG_HOME: this.#home, XDG_CACHE_HOME: this.#home, XDG_STATE_HOME: directory },
      ...{ AWS_ACCESS_KEY_ID: copier.accessKey, AWS_SECRET_ACCESS_KEY: copier.secretKey, AWS_SESSION_TOKEN: "" },
      ...{ MC_HOST_from: alias(from), MC_HOST_to: alias(to) },
    };
  }

  async #execute(line: string[]): Promise<number> {
    // `mc` writes to the streams of its process.
    const program = line[0] === "mc" && new Program(binary("client"), line, this.#environment);
    const { code, stdout, stderr } = program
      ? { ...(await program.ended), stdout: program.stdout, stderr: program.stderr }
      : await runAsUser(this.#home, line, this.#environment);
    this.transcript += `$ quorumfs ${line.join(" ")}\n${stdout}${stderr}exit code ${code}\n`;
    // These mean a bug, or a command line that is not valid. For `mc`, 1 is any failure.
    if (!program && (code === 1 || code === 2)) this.faults.push(`exit code: ${code}`);
    return code;
  }

  /** Kills the command once the target exists, and has so many versions. */
  async #kill(line: string[], versionCount: number): Promise<void> {
    const { name: Bucket, store } = this.#route.to;
    await using program = new Program(binary("client"), line, { ...this.#environment, QUORUMFS_PARALLEL: "1" });
    let isRunning = true;
    void program.ended.then(() => (isRunning = false));
    while (isRunning) {
      const listing = await store.s3.listObjectVersions({ Bucket }).catch(() => undefined);
      if (listing && (listing.Versions?.length ?? 0) + (listing.DeleteMarkers?.length ?? 0) >= versionCount)
        await program.stop("SIGKILL");
    }
    const { code, signal } = await program.ended;
    if (signal) this.events.add("killed");
    this.transcript += `$ quorumfs ${line.join(" ")}\n${program.stdout}${program.stderr}${signal ?? `exit code ${code}`}\n`;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    const { from, to, directory } = this.#route;
    await Promise.all([...new Set([from.store, to.store])].map(empty));
    rmSync(directory, { recursive: true });
  }
}
