/**
 * Groups, named policies, sessions, and questions about access. All of these need the `operate` right. With
 * `?revision`, a change fails with 412 unless the group or policy still has that revision; `none` only creates one.
 *
 * | request | body | answer |
 * |---|---|---|
 * | `GET /api/access` | | {@link AccessDocuments} |
 * | `PUT /api/access/policy` | `{ name, policy }` | 204; 400 with the place of the mistake |
 * | `PUT /api/access/group` | {@link GroupRequest} | 204 |
 * | `POST /api/access/group/enabled` | `{ name, enabled }` | 204 |
 * | `DELETE /api/access/policy?name`, `DELETE /api/access/group?name` | | 204; 412 while it is in use |
 * | `POST /api/access/check` | {@link CheckRequest} | {@link CheckAnswer} |
 * | `GET /api/access/reach?bucket` | | a list of {@link ReachView} |
 * | `GET /api/access/unconfirmed` | | {@link UnconfirmedView}, after up to 14 seconds |
 * | `POST /api/access/revoke` | {@link RevokeRequest} | {@link RevokeReport} |
 */
import type { AccessRule } from "./keys.js";

export interface AccessDocuments {
  readonly groups: readonly GroupView[];
  readonly policies: readonly PolicyView[];
  /** MinIO's policies that are not stored yet. One is stored when a key or a group gets it. */
  readonly readyMade: readonly PolicyView[];
  /** The names of all actions. */
  readonly actions: readonly string[];
}

export interface GroupView {
  readonly name: string;
  /** Its members are refused everything. */
  readonly disabled?: boolean | undefined;
  readonly rules: readonly AccessRule[];
  readonly policies: readonly string[];
  readonly revision: string;
}

/** With a revision, omitted fields keep their values. */
export type GroupRequest = Pick<GroupView, "name"> & Partial<Pick<GroupView, "rules" | "policies">>;

export interface PolicyView {
  readonly name: string;
  /** JSON text. */
  readonly policy: string;
  readonly revision: string;
}

export interface CheckRequest {
  /** The name of a key, `anonymous`, or `group/NAME`. */
  readonly who: string;
  readonly action: string;
  /** `BUCKET/PATH` or `BUCKET`; empty for an action on the cluster. */
  readonly resource?: string;
  /** Values of condition keys, such as `aws:SourceIp`. */
  readonly context?: Readonly<Record<string, string>>;
}

export interface CheckAnswer {
  readonly allowed: boolean;
  readonly reason: string;
  /** The statement as JSON, or the rules, that decide; null if nothing allows the request. */
  readonly statement: string | null;
}

export interface ReachView {
  /** As in {@link CheckRequest}. */
  readonly who: string;
  /** The most that it may do in the bucket. */
  readonly rules: readonly AccessRule[];
  /** Where that is written. */
  readonly sources: readonly string[];
  /** A condition, a pattern, a Deny or a limit takes something away. */
  readonly restricted: boolean;
}

export type RevokeRequest = { readonly session: string } | { readonly role: string; readonly person: string };

/** The servers that may still go by earlier keys, groups and policies. */
export interface UnconfirmedView {
  /** The ids of DataNodes. */
  readonly nodes: readonly number[];
  /** The addresses of S3 gateways. */
  readonly gateways: readonly string[];
}

export interface RevokeReport {
  /** The DataNodes that learn of it later; 0 stands for the SuperNode. */
  readonly unreached: readonly number[];
}
