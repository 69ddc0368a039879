import { AdminServiceService } from "@quorumfs/proto";
import type { ControlPlane } from "../cluster/control-plane.js";
import type { OperationOptions } from "../options.js";

/**
 * The targets to which buckets may send notifications. The cluster stores only their names; `quorumfs notify serve`
 * knows their URLs and sends the requests.
 */
export interface NotificationTargets {
  /** Sorted. */
  list(options?: OperationOptions): Promise<readonly string[]>;
  /**
   * Idempotent.
   *
   * @param name 1 to 64 letters, digits, `-` and `_`
   * @throws QuorumError `invalid_argument`, `permission_denied` without the `operate` right
   */
  add(name: string, options?: OperationOptions): Promise<void>;
  /**
   * Idempotent.
   * @throws QuorumError the same errors as `add`; `precondition_failed` while a bucket has a rule for it
   */
  remove(name: string, options?: OperationOptions): Promise<void>;
}

export function notificationTargetsOf(control: ControlPlane): NotificationTargets {
  const set =
    (exists: boolean) =>
    async (name: string, options: OperationOptions = {}) => {
      await control.ask(AdminServiceService.setNotificationTarget, { name, exists }, options);
    };
  return {
    async list(options = {}) {
      return (await control.ask(AdminServiceService.listNotificationTargets, {}, options)).names;
    },
    add: set(true),
    remove: set(false),
  };
}
