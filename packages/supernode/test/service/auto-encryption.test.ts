import { afterAll, expect, test } from "@jest/globals";
import { AccessServiceService } from "@quorumfs/proto";
import { Fixture } from "./fixture.js";

const fixture = new Fixture({ partitions: 8 });
const published = async () => (await fixture.cluster()).namedKeys;

afterAll(() => fixture.stop());

test("auto-encryption outlasts its flag and the loss of the store, and so does its end", async () => {
  fixture.keyHolder = { encryptsByDefault: true };
  await fixture.start();
  await fixture.startNodes(3);
  fixture.keyHolder = undefined;
  await fixture.restart();
  expect(await published()).toMatchObject({ encryptsByDefault: true, leaderLacksKeys: true });
  fixture.replaceDisk();
  await fixture.restart({ reseedFrom: fixture.nodes.map(({ address }) => address) });
  expect(await published()).toMatchObject({ encryptsByDefault: true });
  await fixture.channel.unary(AccessServiceService.endAutoEncryption, {}, {});
  await fixture.restart({ reseedFrom: [] });
  expect(await published()).toMatchObject({ encryptsByDefault: false });
});
