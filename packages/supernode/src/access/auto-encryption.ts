/** A leader's flag turns auto-encryption on for the cluster. A flag is easily lost, so only a command turns it off. */
import {
  describePrincipal,
  type Disk,
  type Log,
  QuorumError,
  type Route,
  type Semaphore,
  unaryRoute,
} from "@quorumfs/core";
import { AccessServiceService } from "@quorumfs/proto";
import type { ClusterState } from "../cluster/cluster-state.js";
import { ControlStore } from "../cluster/control-store.js";
import type { Notice } from "../events/event-log.js";
import type { KeyHolder } from "./data-key-routes.js";

interface AutoEncryptionOptions {
  readonly state: ClusterState;
  readonly keyHolder: KeyHolder | undefined;
  /** The lock that serializes all changes to the cluster. */
  readonly changes: Semaphore;
  readonly notice: Notice;
}

export function endAutoEncryptionRoute({ state, keyHolder, changes, notice }: AutoEncryptionOptions): Route {
  return unaryRoute(AccessServiceService.endAutoEncryption, async (_request, call) => {
    if (keyHolder?.encryptsByDefault) {
      const message =
        "the leading SuperNode would turn it on again; first restart all servers without --kms-auto-encryption";
      throw new QuorumError({ code: "precondition_failed", message });
    }
    await changes.run(async () => {
      if (state.cluster.namedKeys?.encryptsByDefault === false) return;
      await state.apply({ encryptsByDefault: false });
      const by = describePrincipal(call.principal);
      notice("kms.auto-encryption-ended", `auto-encryption was turned off by ${by}`, { fields: { by } });
    });
    return {};
  });
}

/** For the start of any SuperNode, since a follower may lead at any time. */
export function reportMissingFlag(options: {
  readonly disk: Disk;
  readonly keyHolder?: KeyHolder | undefined;
  readonly log: Log;
}): void {
  const { disk, keyHolder, log } = options;
  if (keyHolder?.encryptsByDefault || !ControlStore.encryptsByDefaultOn(disk)) return;
  log.error("kms.flag-missing", {
    reason: keyHolder
      ? "the cluster has auto-encryption, which stays on although this SuperNode lacks the flag"
      : "the cluster has auto-encryption, but this SuperNode has no named keys, so clients cannot encrypt while it leads",
    advice: "start it with the named keys and --kms-auto-encryption, or run: quorumfs kms end-auto-encryption",
  });
}
