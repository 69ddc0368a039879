/**
 * Does what a new user does: packs and installs QuorumFS, and follows the manual. The tests are in one file so that
 * they share one installation. To keep the installation between runs while you work on a test, name a directory in
 * QUORUMFS_TEST_INSTALLATION.
 */
import { afterAll, beforeAll, describe, expect, test } from "@jest/globals";
import { describeInSoak, isSoak } from "@quorumfs/test-support/suite";
import { Installation } from "./installation.js";
import { unclaimedBlocks } from "./manual/blocks.js";
import { describeContainers } from "./manual/containers.js";
import { describeOneMachine } from "./manual/one-machine.js";
import { describeSecurity } from "./manual/security.js";
import { describeServerFlags } from "./manual/server-flags.js";
import { describeServers } from "./manual/servers.js";
import { describeServices } from "./manual/services.js";
import { describeSuperNodes } from "./manual/supernodes.js";
import { describeTracing } from "./manual/tracing.js";
import { describeTutorial } from "./manual/tutorial.js";
import { describePackage } from "./package.js";
import { describeRelease } from "./release.js";
import { timeoutMs } from "./shell.js";
import { describeSystems } from "./systems.js";
import { describeUpgrade } from "./upgrade.js";

const outsideSoak = isSoak ? describe.skip : describe;

describe("installed", () => {
  const installation = new Installation();
  beforeAll(() => installation.make(), timeoutMs);
  afterAll(() => installation.remove(), timeoutMs);

  // The soak suite has no further variants of these.
  outsideSoak("manual", () => {
    describeOneMachine(installation);
    describeTutorial(installation);
    describeSuperNodes(installation);
    describeSecurity(installation);
    describeServers(installation);
    describeServerFlags(installation);
  });
  describeInSoak("separate", () => describeServices(installation));
  describePackage(installation);
  describeSystems(installation);
  // The soak suite has these in `upgrade.soak.test.ts`.
  outsideSoak("earlier release", () => describeUpgrade(installation));
  describeTracing(installation);
});

describeRelease();
describeContainers();

test("every shell block of the manual has a test or a reason for having none", () => {
  expect(unclaimedBlocks()).toEqual([]);
});
