/** What happens to the twelve machines. Each fault leaves them running; only the operator's commands help them. */
import type { QuorumFs } from "@quorumfs/client";
import type { Prng } from "../../simulation/prng.js";
import { expectEqual, expectThat } from "../daily/expect.js";
import type { Host } from "../network/adapters/lan.js";
import { documented, type Fleet } from "./adapters/fleet.js";
import { files } from "./load.js";

export const page = "MANY-MACHINES.md";

export interface Site {
  readonly fleet: Fleet;
  readonly client: QuorumFs;
  readonly random: Prng;
  readonly print: (text: string) => void;
  readonly until: (description: string, condition: () => Promise<boolean>) => Promise<void>;
  /** Types commands, and prints their output. */
  readonly type: (script: string, onRestart?: (host: Host) => void) => Promise<string>;
  /**
   * Cuts the power of these machines, watches the cluster without them, and turns them on again.
   *
   * @param options.withoutQuorum the small files that lose their quorum, if more machines fail than may
   * @param options.meanwhile runs once they are off
   */
  readonly lose: (
    hosts: readonly Host[],
    options?: { readonly withoutQuorum?: readonly string[]; readonly meanwhile?: () => Promise<void> },
  ) => Promise<void>;
}

interface Fault {
  readonly name: string;
  readonly summary: string;
  readonly play: (site: Site) => Promise<void>;
}

export const faults: readonly Fault[] = [
  { name: "rack", summary: "the rack with the leading SuperNode loses power", play: loseRack },
  { name: "two", summary: "two machines that share files, in different racks, lose power", play: loseTwo },
  {
    name: "three",
    summary: "so do three, which takes the quorum of some files; the others are served",
    play: loseThree,
  },
  { name: "newcomer", summary: "a new machine loses power while files move to it, and returns", play: loseNewcomer },
  { name: "restart", summary: "the manual's loop restarts all machines, rack by rack", play: restartAll },
];

async function loseRack({ fleet, client, lose }: Site): Promise<void> {
  const leaders = (await client.superNodes.list()).filter(({ leader }) => leader);
  const rack = fleet.racks.find((hosts) => leaders.some(({ address }) => hosts.includes(fleet.hostAt(address))));
  expectThat(rack !== undefined, "no SuperNode leads");
  await lose(rack);
}

async function loseTwo(site: Site): Promise<void> {
  const holders = await holdersOf(site, site.random.pick(files.small));
  await site.lose(oneOfEachRack(site, holders).slice(0, 2));
}

/** The SuperNodes keep their majority, so that the operator can ask them. */
async function loseThree(site: Site): Promise<void> {
  const { fleet, client, random, lose } = site;
  const superNodes = (await client.superNodes.list()).map(({ address }) => fleet.hostAt(address));
  const placed = await Promise.all(files.small.map(async (file) => ({ file, holders: await holdersOf(site, file) })));
  const keepsMajority = (hosts: readonly Host[], off: readonly Host[]): boolean =>
    2 * hosts.filter((host) => !off.includes(host)).length > hosts.length;
  const choices = placed.map(({ holders }) => oneOfEachRack(site, holders));
  const off = random.pick(choices.filter((hosts) => keepsMajority(superNodes, hosts)));
  const withoutQuorum = placed.filter(({ holders }) => !keepsMajority(holders, off)).map(({ file }) => file);
  await lose(off, { withoutQuorum });
}

async function loseNewcomer({ fleet, client, until, type, lose }: Site): Promise<void> {
  const change = async () => (await client.layout.show()).change;
  await fleet.newcomer.powerOn();
  const isMidway = async (): Promise<boolean> => {
    const now = await change();
    return now?.state === "moving" && now.movesDone > 0 && now.moving > 0;
  };
  const meanwhile = async () => expectEqual("the move", (await change())?.state, "moving");
  await Promise.all([
    type(documented(page, "layout apply").replace("layout apply", "$& --yes")),
    until("some files have moved, and others are on their way", isMidway).then(() =>
      lose([fleet.newcomer], { meanwhile }),
    ),
  ]);
  const { unevenness } = await client.layout.show();
  expectThat(unevenness < 0.1, `after the move, a machine is ${Math.round(100 * unevenness)} % off its share`);
}

async function restartAll({ fleet, type, print }: Site): Promise<void> {
  const running = fleet.hosts.filter(({ isOn }) => isOn).map(({ name }) => name);
  const restarted: string[] = [];
  await type(documented(page, "systemctl restart"), ({ name }) => {
    print(`${name} restarts`);
    restarted.push(name);
  });
  expectEqual("the restarted machines", restarted.toSorted(), running.toSorted());
}

async function holdersOf({ fleet, client }: Site, file: string): Promise<readonly Host[]> {
  return (await client.explain(file)).votes.map(({ address }) => fleet.hostAt(address));
}

function oneOfEachRack({ fleet, random }: Site, hosts: readonly Host[]): readonly Host[] {
  return fleet.racks.map((rack) => random.pick(rack.filter((host) => hosts.includes(host))));
}
