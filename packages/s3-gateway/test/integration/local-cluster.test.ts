import { CreateBucketCommand, GetObjectCommand, PutObjectCommand, S3Client } from "@aws-sdk/client-s3";
import { expect, test } from "@jest/globals";
import { same, sample, startCluster } from "@quorumfs/test-support";

test("startCluster gives the AWS SDK all that it needs, and serves it with a DataNode down", async () => {
  await using cluster = await startCluster({ s3: true });
  const s3 = new S3Client(cluster.s3);
  const [object, content] = [{ Bucket: "photos", Key: "a" }, sample(3_000_000, 1)];
  await s3.send(new CreateBucketCommand({ Bucket: "photos" }));
  await cluster.kill(2);
  await s3.send(new PutObjectCommand({ ...object, Body: content }));
  const { Body } = await s3.send(new GetObjectCommand(object));
  expect(same(await Body.transformToByteArray(), content)).toBe("same");
  s3.destroy();
});
