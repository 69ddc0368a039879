/**
 * Does what a new user does: packs and installs QuorumFS, and follows the manual. The tests are in one file so that
 * they share one installation. To keep the installation between runs while you work on a test, name a directory in
 * QUORUMFS_TEST_INSTALLATION.
 */
import { afterAll, beforeAll, describe, expect, test } from "@jest/globals";
import { describeInSoak, isSoak } from "@quorumfs/test-support/suite";
import { Installation } from "./installation.js";
import { unclaimedBlocks } from "./manual/blocks.js";
import { describeOneMachine } from "./manual/one-machine.js";
import { describeProduction } from "./manual/production.js";
import "./manual/release-blocks.js";
import { describeServerFlags } from "./manual/server-flags.js";
import { describeServers } from "./manual/servers.js";
import { describeServices } from "./manual/services.js";
import { describeSuperNodes } from "./manual/supernodes.js";
import { describeTracing } from "./manual/tracing.js";
import { describeTutorial } from "./manual/tutorial.js";
import { describeOtherTools } from "./other-tools.js";
import { describePackage } from "./package.js";
import { timeoutMs } from "./shell.js";
import { describeSystems } from "./systems.js";
import { describeUpgrade } from "./upgrade.js";

describe("installed", () => {
  const installation = new Installation();
  beforeAll(() => installation.make(), timeoutMs);
  afterAll(() => installation.remove(), timeoutMs);

  describeInSoak("separate", () => describeServices(installation));
  if (isSoak) {
    describeOtherTools(installation);
  } else {
    describeOneMachine(installation);
    describeTutorial(installation);
    describeProduction(installation);
    describeSuperNodes(installation);
    describeServers(installation);
    describeServerFlags(installation);
    describePackage(installation);
    describeSystems(installation);
    describeUpgrade(installation);
    describeTracing(installation);
  }
});

if (!isSoak) {
  test("every shell block of the manual has a test or a reason for having none", () => {
    expect(unclaimedBlocks()).toEqual([]);
  });
}
