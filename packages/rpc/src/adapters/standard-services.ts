import type { Server } from "@grpc/grpc-js";
import type { Log } from "@quorumfs/core";
import type { HealthImplementation } from "grpc-health-check";

/** gRPC's own services, health and reflection. Each is loaded with its first call: their libraries take several MiB. */
export class StandardServices {
  readonly #server: Server;
  readonly #services: string[];
  readonly #log: Log;
  readonly #loading = new Map<string, Promise<void>>();
  #health: HealthImplementation | undefined;
  #isServing = true;

  constructor(options: { readonly server: Server; readonly services: string[]; readonly log: Log }) {
    this.#server = options.server;
    this.#services = options.services;
    this.#log = options.log;
  }

  /** @returns a promise that a call to this path must await, or undefined; it never rejects */
  readonly loadFor = (path: string): Promise<void> | undefined => {
    if (path.startsWith("/grpc.health.")) return this.#once("health", () => this.#addHealth());
    return path.startsWith("/grpc.reflection.") ? this.#once("reflection", () => this.#addReflection()) : undefined;
  };

  stopServing(): void {
    this.#isServing = false;
    this.#setHealth();
  }

  #once(name: string, load: () => Promise<void>): Promise<void> {
    return this.#loading.getOrInsertComputed(name, () =>
      load().catch((error: unknown) => this.#log.error(`rpc.${name}-failed`, { error })),
    );
  }

  async #addHealth(): Promise<void> {
    const library = await import("grpc-health-check");
    this.#health = new library.HealthImplementation();
    this.#setHealth();
    this.#health.addToServer(this.#server);
  }

  async #addReflection(): Promise<void> {
    const { addReflection } = await import("./reflection.js");
    addReflection(this.#server, this.#services);
  }

  #setHealth(): void {
    // The empty name stands for the server as a whole.
    for (const service of ["", ...this.#services]) {
      this.#health?.setStatus(service, this.#isServing ? "SERVING" : "NOT_SERVING");
    }
  }
}
