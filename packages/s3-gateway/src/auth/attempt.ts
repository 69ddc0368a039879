/** Describes S3 requests in the words of the audit log. */
import { type Action, actionNeeds, type Need } from "@quorumfs/core";
import type { Address } from "../http/address.js";
import { parameterOf, type RequestHead } from "../http/request-head.js";
import { operationOf } from "../operations/operations.js";
import type { Attempt } from "./refusal-log.js";

const operationByMethod: Readonly<Record<string, string>> = { GET: "get", HEAD: "stat", DELETE: "delete" };

const operationByName: Readonly<Record<string, string>> = {
  PutObjectLegalHold: "legal-hold",
  PutObjectRetention: "retention",
  PutObjectAcl: "amend",
  PutObjectTagging: "amend",
  DeleteObjectTagging: "amend",
  DeleteObjects: "delete",
  CreateBucket: "create-bucket",
  DeleteBucket: "delete-bucket",
};

const operationByRight: Readonly<Partial<Record<Need, string>>> = {
  read: "get",
  write: "put",
  delete: "delete",
  list: "list",
  visible: "get-settings",
  settings: "get-settings",
  purge: "purge",
  bypass: "purge-bypass",
};

export function attemptOf(head: RequestHead, address: Address): Attempt {
  const operation = operationNameOf(head, address);
  const path = address.key ?? (operation === "list" ? parameterOf(head, "prefix") : undefined);
  return { operation, bucket: address.bucket ?? "", path: path ?? "", key: "" };
}

/** The operation to record if a request is refused for lack of this further action. */
export function operationNeeding(action: Action, requestName: string): string {
  const byName = requestName === "DeleteObjects" ? undefined : operationByName[requestName];
  return byName ?? operationByRight[actionNeeds[action]] ?? "set-settings";
}

function operationNameOf(head: RequestHead, { key }: Address): string {
  const { method, query, headers } = head;
  const byMethod = operationByMethod[method] ?? "put";
  if (key !== undefined && query.length === 0) return byMethod;
  const level = key === undefined ? "bucket" : "object";
  const {
    name = "",
    permission,
    parameter,
  } = operationOf(method, level, { query, header: (one) => headers[one] }) ?? {};
  if (operationByName[name]) return operationByName[name];
  if (name === "DeleteObject" && parameterOf(head, "versionId")) return "purge";
  if (permission?.startsWith("s3:ListBucket") && name !== "HeadBucket") return "list";
  if (level === "object" || parameter === undefined) return byMethod;
  return method === "GET" ? "get-settings" : "set-settings";
}
