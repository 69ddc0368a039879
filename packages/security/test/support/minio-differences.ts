/** Where MinIO (release 2025-01-20) differs from AWS's documentation, which we follow. */
import type { AccessAnswer } from "@quorumfs/client";
import type { PolicyCase, Request, Statement } from "./policy-cases.js";

/** A request to which MinIO and the gateway give different answers. */
interface Disagreement extends Request, Pick<PolicyCase, "policies"> {
  readonly bucket: string;
  /** Ours, for each action that the request needs. */
  readonly answers: readonly AccessAnswer[];
}

interface Difference {
  readonly minio: string;
  readonly example: PolicyCase;
  readonly explains: (disagreement: Disagreement) => boolean;
}

const username = "${aws:username}";
const allowing = (Action: string): Statement => ({ Effect: "Allow", Action, Resource: "arn:aws:s3:::BUCKET/*" });

function exampleOf(operation: Request["operation"], user: Statement, bucket: Statement[] = []): PolicyCase {
  return {
    policies: { user: [user], group: [user], session: [user], bucket },
    requests: [{ caller: "user", operation, folder: "pub/", name: "a.txt", level: "open" }],
  };
}

export const minioDifferences: readonly Difference[] = [
  {
    minio: "applies a bucket's policy only to anonymous requests",
    example: exampleOf("get", allowing("s3:*"), [{ ...allowing("s3:GetObject"), Effect: "Deny", Principal: "*" }]),
    explains: ({ caller, answers }) =>
      caller !== "anonymous" && answers.some(({ reason }) => reason.includes("the policy of bucket")),
  },
  {
    minio: "lets BUCKET/* match the bucket itself",
    example: exampleOf("list", allowing("s3:*")),
    explains: ({ operation, bucket, policies }) =>
      operation === "list" &&
      Object.values(policies)
        .flat()
        .some(({ Action, Resource }) => Action === "s3:*" && [Resource].flat()[0] === `arn:aws:s3:::${bucket}/*`),
  },
  {
    minio: "stores the tags of a PutObject without s3:PutObjectTagging",
    example: exampleOf("putTagged", allowing("s3:PutObject")),
    explains: ({ operation, answers: [put, tag] }) => operation === "putTagged" && put.allowed && !tag.allowed,
  },
  {
    minio: "applies an Allow whose NotResource has a variable that the caller lacks",
    example: {
      policies: {
        ...exampleOf("get", allowing("s3:*")).policies,
        bucket: [
          {
            Effect: "Allow",
            Action: "s3:GetObject",
            NotResource: `arn:aws:s3:::BUCKET/home/${username}/*`,
            Principal: "*",
          },
        ],
      },
      requests: [{ caller: "anonymous", operation: "get", folder: "pub/", name: "a.txt", level: "open" }],
    },
    explains: ({ caller, answers, policies }) =>
      caller === "anonymous" &&
      answers.some(({ allowed }) => !allowed) &&
      policies.bucket.some(({ Effect, NotResource }) => Effect === "Allow" && String(NotResource).includes(username)),
  },
];

/** The last difference: MinIO fails to save NotAction in the policy of a bucket or a session. */
export function forMinio({ policies, requests }: PolicyCase): PolicyCase {
  const plain = (statements: readonly Statement[]) =>
    statements.map(({ NotAction, ...others }) => ({ Action: NotAction, ...others }));
  return { requests, policies: { ...policies, bucket: plain(policies.bucket), session: plain(policies.session) } };
}
