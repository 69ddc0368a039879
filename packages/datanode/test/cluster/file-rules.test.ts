import { describe, expect, test } from "@jest/globals";
import { currentFeatureLevel as fileRules } from "@quorumfs/core";
import { Cluster, NodeRole } from "@quorumfs/proto";
import { ClusterView } from "../../src/cluster/cluster-view.js";
import { checkFileRules } from "../../src/cluster/file-rules.js";

function viewOf(third: { readonly fileRules: number; readonly role?: NodeRole }): ClusterView {
  const nodes = [
    { id: 1, fileRules },
    { id: 2, fileRules },
    { id: 3, role: NodeRole.NODE_ROLE_ACTIVE, ...third },
  ];
  return ClusterView.of(Cluster.fromPartial({ clusterId: "c", revision: 1, nodes }));
}

const upgrading = viewOf({ fileRules: 0 });
const pairs = (count: number, bytes: number) =>
  new Map(Array.from({ length: count }, (_, index) => [String(index), "v".repeat(bytes)]));

describe("files that release 0.1.0 cannot hold", () => {
  const later = [
    ...["/", "/a", "a/", "a//b", ".", "..", "./a", "a/.", "a/../b", "a\nb", "\u0085"].map((path) => ({ path })),
    { path: "a", attributes: pairs(17, 0) },
    { path: "a", attributes: pairs(2, 1024) },
  ];
  const earlier = [
    ...["a", "a/b/c", "...", ".a/..b/c.", "a b", "\ufffd", "日本/😀"].map((path) => ({ path })),
    { path: "a", attributes: pairs(16, 100) },
  ];

  test.each(later)("%j: refused until the last DataNode is upgraded", (file) => {
    expect(() => checkFileRules(upgrading, file)).toThrow(
      expect.objectContaining({ code: "invalid_argument", message: expect.stringContaining("DataNodes 3 run") }),
    );
    checkFileRules(viewOf({ fileRules }), file);
    checkFileRules(viewOf({ fileRules: 0, role: NodeRole.NODE_ROLE_LOST }), file);
  });

  test.each(earlier)("%j: accepted during the upgrade", (file) => checkFileRules(upgrading, file));
});
