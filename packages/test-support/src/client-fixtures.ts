export { FakeCluster, superNodeAddress } from "../../client/test/fakes/fake-cluster.js";
export { nodeOf, operationsOf } from "../../client/test/fakes/observed-cluster.js";
