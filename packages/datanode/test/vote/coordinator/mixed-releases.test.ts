import { expect, test } from "@jest/globals";
import type { Channel, Network } from "@quorumfs/core";
import { type ExchangeRequest, ReplicaServiceService } from "@quorumfs/proto";
import { MemoryDisk } from "@quorumfs/test-support/fakes";
import { SmallCluster } from "../../support/small-cluster.js";

const { exchange } = ReplicaServiceService;

test("a peer of an earlier release gets an ACCEPT in separate fields, and no peer gets a CREATE or REPLACE", async () => {
  const cluster = await SmallCluster.start({ nodes: 2, replicas: 3 });
  const [earlier = "", current = ""] = cluster.nodes.map(({ address }) => address);
  const forms: Record<string, string> = {};
  const kinds = new Set<string | undefined>();
  const exchangeWith = (address: string) => ({
    ...exchange,
    requestSerialize: (frame: ExchangeRequest) => {
      for (const { vote } of frame.requests) {
        kinds.add(vote?.$case);
        if (vote?.$case === "accept") forms[address] = vote.value.record ? "record" : "fields";
      }
      return exchange.requestSerialize(frame);
    },
    responseDeserialize: (bytes: Buffer) => {
      const frame = exchange.responseDeserialize(bytes);
      return address === earlier ? { responses: frame.responses } : frame;
    },
  });
  const network: Network = {
    listen: (options) => cluster.network.listen(options),
    connect: (options) => {
      const channel = cluster.network.connect(options);
      if (options.purpose !== "votes") return channel;
      const duplex = () => channel.duplex(exchangeWith(options.address), {});
      return { duplex, unary: channel.unary.bind(channel), close: () => channel.close() } as unknown as Channel;
    },
  };
  try {
    await cluster.startNode(2, new MemoryDisk(), { network });
    await cluster.clock.advance(10_000);
    await cluster.files(2).put("a", "1");
    expect(forms).toEqual({ [earlier]: "fields", [current]: "record" });
    await cluster.files(1).put("b", "1");
    await cluster.clock.advance(200);
    await cluster.files(2).delete("b");
    expect(kinds).not.toContain("replace");
  } finally {
    await cluster.close();
  }
});
