// Stores and reads a small file with the generated client alone. Any DataNode coordinates the vote. Beside `npm start`:
//
//     node packages/proto/examples/put-and-get.mjs 127.0.0.1:7001
import { promisify } from "node:util";
import { credentials } from "@grpc/grpc-js";
import { FileServiceClient, GetRequest, PutRequest } from "@quorumfs/proto";

const client = new FileServiceClient(process.argv[2], credentials.createInsecure());
const put = promisify(client.put.bind(client));
const get = promisify(client.get.bind(client));

const name = { bucket: "files", path: "greeting.txt" };
await put(PutRequest.create({ ...name, content: Buffer.from("Hello.") }));
const { file, content } = await get(GetRequest.create(name));
console.log(`version ${file.version}: ${Buffer.from(content)}`);
client.close();
