/** Tests the README on one machine: `npm start` in a clone, and the commands that use that cluster. */
import { expect, test } from "@jest/globals";
import { testWith } from "@quorumfs/test-support/needs";
import type { Installation } from "../installation.js";
import { type Job, timeoutMs } from "../shell.js";
import { describeHosts } from "./hosts.js";

export function describeOneMachine(installation: Installation): void {
  describeHosts("one machine", { installation, numbers: [11] }, (host, step) => {
    const inClone = (text: string): string => `cd ${installation.clone}\n${text}`;
    let cluster: Job;

    step("README.md", /^npm start/, "npm start", async (block) => {
      const [start, tests] = block.split(2);
      expect(tests.text).toMatch(/^npm test /); // Not run here, since CI runs this very command.
      cluster = await host(11).serve(inClone(start.text));
      expect(await cluster.said(/export PATH="(.*)"/)).toContain("/clone/node_modules/.bin:$PATH");
    });

    step("README.md", "Bring milk", "run put, cat and a verified workload", async (block) => {
      const output = await host(11).run(inClone(block.fill({ "--ops 20000": "--ops 300 --files 30" }).text));
      for (const line of [
        "files/notes.txt",
        "attribute     content-type=text/plain",
        "Bring milk.",
        "failed operations: 0",
        "linearizable: yes",
      ]) {
        expect(block.output).toContain(line);
        expect(output).toContain(line);
      }
    });

    step("README.md", "quorumfs put backup.tar", "run the example commands", async (block) => {
      await host(11).run("mkdir site; echo hello > site/index.html; head -c 300000 /dev/urandom > backup.tar");
      // Without --once, top runs until Ctrl-C.
      await host(11).run(block.fill({ "quorumfs top": "quorumfs top --once" }));
      expect(await host(11).run("quorumfs cat files/log")).toBe("one more line\n");
    });

    step("README.md", 'from "quorumfs";', "run the SDK example", async ({ text }) => {
      expect(await host(11).run(inClone("node --input-type=module"), { input: text })).toContain('{"step":1}');
    });

    step("README.md", "startCluster", "run the startCluster example", ({ text }) =>
      host(11).run(inClone("node --input-type=module"), { input: text }),
    );

    step(
      "README.md",
      "aws --endpoint-url",
      "use S3 clients",
      async (block) => {
        const env = {
          AWS_ACCESS_KEY_ID: await cluster.said(/AWS_ACCESS_KEY_ID=(\S+)/),
          AWS_SECRET_ACCESS_KEY: await cluster.said(/AWS_SECRET_ACCESS_KEY=(\S+)/),
        };
        await host(11).run("mkdir photos; echo cat > photos/1.jpg; quorumfs rm files/backup.tar");
        await host(11).run(block, { env });
        expect(
          await host(11).run("quorumfs cat files/backup.tar | cmp backup.tar; quorumfs cat files/photos/1.jpg"),
        ).toBe("cat\n");
      },
      testWith("aws", "rclone"),
    );

    const asStranger = "setpriv --reuid 54321 --regid 54321 --clear-groups";

    test(
      "another user is refused, until the cluster is started with --insecure",
      async () => {
        expect((await host(11).attempt(`${asStranger} quorumfs cat files/notes.txt`)).stderr).toContain("--insecure");
        await cluster.stop();
        cluster = await host(11).serve(inClone("npm start -- --insecure"));
        expect(await host(11).run(`${asStranger} quorumfs cat files/notes.txt`)).toBe("Bring milk.\n");
      },
      timeoutMs,
    );

    test.each([
      ["no HOME", "-u HOME"],
      ["an empty HOME", "HOME="],
      ["a HOME that it cannot enter", "HOME=/home/ada/private"],
    ])(
      "a uid without a user account can upload with %s",
      async (_title, home) => {
        const stranger = `${asStranger} env ${home} quorumfs`;
        await host(11).run(`install -d -m 0700 private; ${stranger} put backup.tar files/stranger`);
      },
      timeoutMs,
    );

    testWith("busybox")("quorumfs starts with BusyBox's sh and env", async () => {
      const busyBox = 'for path in /bin/sh /usr/bin/env; do ln -sf "$(command -v busybox)" $path; done';
      expect(await host(11).run(`${busyBox}; quorumfs cat files/notes.txt`)).toBe("Bring milk.\n");
    });
  });
}
