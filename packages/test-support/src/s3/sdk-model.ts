/** The operations of S3 with their inputs, read from the schemas that the AWS SDK exports as `NAME$`. */
import * as sdk from "@aws-sdk/client-s3";

export interface ModelMember {
  readonly name: string;
  /** The header name, or `?name` for a query parameter. Undefined if it is in the path or the body. */
  readonly wire: string | undefined;
  readonly isRequired: boolean;
  /** A sample value of the member's type. */
  readonly sample: unknown;
}

export interface ModelOperation {
  readonly name: string;
  readonly members: readonly ModelMember[];
}

type Traits = { httpHeader?: string; httpQuery?: string; httpPrefixHeaders?: string };
type Structure = [3, string, string, unknown, string[], unknown[], number?];

const exported: Record<string, unknown> = sdk;
const resolved = (schema: unknown): unknown => (typeof schema === "function" ? schema() : schema);
const operationKind = 9;

export const modelOperations: readonly ModelOperation[] = Object.values(exported).flatMap((schema) => {
  if (!Array.isArray(schema) || schema[0] !== operationKind) return [];
  const [, , , , names, members, required = 0] = resolved(schema[4]) as Structure;
  return {
    name: String(schema[2]),
    members: names.map((name, index) => {
      const member = members[index];
      const [type, traits] = (Array.isArray(member) ? member : [member]) as [unknown, Traits?];
      const query = traits?.httpQuery && `?${traits.httpQuery}`;
      const wire = traits?.httpHeader ?? traits?.httpPrefixHeaders ?? query;
      return { name, wire, isRequired: index < required, sample: sampleOf(resolved(type)) };
    }),
  };
});

/** In the SDK's schemas, a simple type is a number, and any other type is a list that starts with its kind. */
function sampleOf(type: unknown): unknown {
  if (Array.isArray(type)) return type[0] === 0 ? sampleOf(type[4]) : type[0] === 1 ? [] : {};
  if (type === 1) return 1;
  if (type === 2) return true;
  if (typeof type === "number" && type >= 4 && type <= 7) return new Date(0);
  return type === 64 ? ["sample"] : "sample";
}

export type Output = Record<string, unknown>;

/** Sends an operation by its name. */
export function send(client: sdk.S3Client, operation: string, input: object): Promise<Output> {
  const Command = exported[`${operation}Command`] as new (input: object) => Parameters<sdk.S3Client["send"]>[0];
  return client.send(new Command(input)) as Promise<unknown> as Promise<Output>;
}
