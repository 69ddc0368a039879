import { expect, test } from "@jest/globals";
import { mountHelperArguments } from "../../src/adapters/mount-process.js";

test("the options of an fstab line become flags, except those that mount(8) handles itself", () => {
  const options = "ro,_netdev,x-systemd.automount,allow_other,state_dir=/var/my_state,noexec";
  expect(mountHelperArguments(["files/a", "/mnt", "-n", "-o", options]).join(" ")).toBe(
    "mount --daemon files/a /mnt --read-only --allow-other --state-dir=/var/my_state --noexec",
  );
});

test("the mount helper passes noexec on, drops user=NAME, and turns mount -f into --dry-run", () => {
  expect(mountHelperArguments(["files", "/mnt", "-f", "-v", "-o", "rw,noexec,relatime,user=ann"]).join(" ")).toBe(
    "mount --daemon files /mnt --dry-run --noexec",
  );
});
