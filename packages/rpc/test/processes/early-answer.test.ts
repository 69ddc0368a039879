/** A call whose answer overtakes its last write. */
import { spawnSync } from "node:child_process";
import { expect, test } from "@jest/globals";

const program = (lastStep: string) => `
  import { once } from "node:events";
  import http2 from "node:http2";
  import net from "node:net";
  import { Duplex } from "node:stream";
  import { Worker } from "node:worker_threads";
  import { ClientDuplex } from ${JSON.stringify(new URL("../../dist/adapters/client-duplex.js", import.meta.url))};

  // The fault is a native loop that would take all of the machine's memory.
  const guard = 'setInterval(() => process.memoryUsage.rss() > 2 ** 29 && process.kill(process.pid, "SIGKILL"), 20)';
  await once(new Worker(guard, { eval: true, execArgv: [] }), "online");

  const server = http2.createServer().listen(0, "127.0.0.1");
  await once(server, "listening");
  const tcp = net.connect(server.address().port, "127.0.0.1");
  // Like a congested socket, it passes bytes on, and reports the end of that write later.
  let heldWrites;
  const socket = new Duplex({
    read() {},
    writev(writes, done) {
      for (const { chunk } of writes) tcp.write(chunk);
      if (heldWrites) heldWrites.push(done);
      else done();
    },
  });
  tcp.on("data", (bytes) => socket.push(bytes));
  const session = http2.connect("http://server", { createConnection: () => socket });
  const open = async () => [session.request({ ":method": "POST" }), ...(await once(server, "stream"))];
  const [stream, served] = await open();
  const [other] = await open();
  await new Promise((resolve) => session.ping(resolve));
  const call = new ClientDuplex(stream, { codec: { requestPieces: (bytes) => [bytes] }, translate: () => new Error() });

  heldWrites = [];
  call.write(Buffer.alloc(100));
  ${lastStep};
  // A reset sends what is pending at once, so the content leaves without the end of its stream.
  other.close();
  await once(served, "data");
  served.respond({ ":status": 200, "grpc-status": 0 }, { endStream: true });
  const closed = Promise.all([once(stream, "close"), once(served, "close")]);
  await Promise.race([once(stream, "response"), closed]);
  await new Promise(setImmediate);
  const [done] = heldWrites;
  heldWrites = undefined;
  done();
  await closed;
  console.log(served.rstCode);
  process.exit();
`;

test.each(["call.end()", ""])("both ends close the stream without an error, after the step '%s'", (lastStep) => {
  const args = ["--input-type=module", "--eval", program(lastStep)];
  const run = spawnSync(process.execPath, args, { encoding: "utf8", env: {}, timeout: 120_000 });
  expect(run).toMatchObject({ signal: null, stderr: "", stdout: "0\n" });
});
