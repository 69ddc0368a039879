import { expect, test } from "@jest/globals";
import { TrustServiceService } from "@quorumfs/proto";
import { VirtualClock } from "@quorumfs/test-support/fakes";
import { trustRoutes } from "../../src/authority/trust-service.js";

test.each([
  ["before the first key is stored is told to try again", [], "unavailable"],
  ["with an unknown key is refused", [{ name: "admin" }], "permission_denied"],
])("a login %s", async (_name, stored, code) => {
  const clock = new VirtualClock();
  const keys = { find: () => undefined, findSession: () => undefined };
  const routes = trustRoutes({ authority: {}, keys, storedKeys: { list: () => stored }, clock });
  const route = routes.find(({ method }) => method.path === TrustServiceService.proveAuthority.path);
  const request = { accessKey: "machines", atSeconds: clock.wallMs() / 1000 };
  await expect(route.handle(request, {})).rejects.toMatchObject({ code });
});
