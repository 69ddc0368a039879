import { afterEach, beforeEach, expect, test } from "@jest/globals";
import { AdminServiceService } from "@quorumfs/proto";
import { Fixture } from "./fixture.js";

const rate = 50 * 2 ** 20;
let fixture: Fixture;

beforeEach(async () => {
  fixture = new Fixture({ partitions: 8 });
  await fixture.start();
  for (const machine of "abc") await Object.assign(fixture.newNode(), { says: { machine } }).start();
});

afterEach(() => fixture.stop());

const set = (bytesPerSecond: number) => fixture.channel.unary(AdminServiceService.setJobRate, { bytesPerSecond }, {});
const published = async () => (await fixture.cluster()).jobBytesPerSecond;

test("the rate of the jobs survives a restart and the loss of the store, and so does its removal", async () => {
  await set(rate);
  await fixture.clock.advance(600);
  await fixture.restart();
  expect(await published()).toBe(rate);
  fixture.replaceDisk();
  await fixture.restart({ reseedFrom: fixture.nodes.map(({ address }) => address) });
  expect(await published()).toBe(rate);
  await set(0);
  await fixture.restart({ reseedFrom: [] });
  expect(await published()).toBeUndefined();
});

test("a rate is refused if it is out of bounds", async () => {
  for (const wrong of [2 ** 20 - 1, 2 ** 41])
    await expect(set(wrong)).rejects.toMatchObject({ code: "invalid_argument" });
});
