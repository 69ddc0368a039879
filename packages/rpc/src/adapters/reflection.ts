import type { Server, ServerDuplexStream, UntypedHandleCall, UntypedServiceImplementation } from "@grpc/grpc-js";
import { ReflectionService } from "@grpc/reflection";
import { fileDescriptors } from "@quorumfs/proto";

// The descriptors, in the form that the reflection package expects. It ignores the rest of a definition.
const contracts = {
  quorumfs: {
    format: "Protocol Buffer 3 DescriptorProto" as const,
    type: {},
    fileDescriptorProtos: fileDescriptors.map((file) => Buffer.from(file, "base64")),
  },
};

/** Lets tools such as grpcurl ask the server which methods it offers, and what their messages look like. */
export function addReflection(server: Server, services: string[]): void {
  new ReflectionService(contracts, { services }).addToServer({
    addService: (definition, implementation) => {
      const bounded: UntypedServiceImplementation = {};
      for (const [name, handle] of Object.entries(implementation)) bounded[name] = withBackPressure(handle);
      server.addService(definition, bounded);
    },
  });
}

/** Without this, the reflection package answers 50-byte requests with 50 KiB each, even if the client reads nothing. */
function withBackPressure(handle: UntypedHandleCall) {
  return (stream: ServerDuplexStream<unknown, unknown>): void => {
    Reflect.apply(handle, undefined, [stream]);
    stream.on("data", () => {
      if (!stream.writableNeedDrain) return;
      stream.pause();
      stream.once("drain", () => stream.resume());
    });
  };
}
