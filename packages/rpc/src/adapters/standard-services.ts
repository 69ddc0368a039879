/** Health checks and reflection. Their libraries take several MiB, so a server loads this file at the first such call. */
import type { Server } from "@grpc/grpc-js";
import { HealthImplementation } from "grpc-health-check";
import { addReflection } from "./reflection.js";

/** @returns a function that makes health checks report NOT_SERVING */
export function addStandardServices(server: Server, services: string[]): () => void {
  // The empty name stands for the server as a whole.
  const names = ["", ...services];
  const health = new HealthImplementation();
  for (const name of names) health.setStatus(name, "SERVING");
  health.addToServer(server);
  addReflection(server, services);
  return () => {
    for (const name of names) health.setStatus(name, "NOT_SERVING");
  };
}
