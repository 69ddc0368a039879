/**
 * Looks up a peer's name for `net.connect` (PROTOCOL.md, "Connections").
 *
 * A name may list several machines. Node.js takes the first that accepts the connection, and the kernel of a hung
 * machine still does. So we find out which server answers, with connections of our own, and put its address first.
 * That serves every kind of connection alike, and costs nothing for a name with one address.
 */
import dns, { type LookupAddress, type LookupOptions } from "node:dns";
import { connect, type Socket, type TcpNetConnectOpts } from "node:net";
import { afterListening, type CancelTimer, type Clock, noop, splitAddress } from "@quorumfs/core";
import { frameTypes, greeting } from "./http2-frames.js";

/** How long only one address is tried, as in RFC 8305. */
const headStartMs = 250;
/** All addresses are tried within this time, however many there are. */
const lastStartMs = 1000;
/** Leaves the real connection a third of `answerTimeoutMs`. */
const raceMsMax = 2000;
/** On a slow link, an attempt may run out of time after the race. The next one then needs none. */
const winnerTrustedMs = 3000;
/** A name server that takes longer is treated as down. */
const nameServerMsMax = 1000;

/** Opens a single socket without TLS. A channel keeps its {@link HostLookup} instead. */
export function connectPlainly(address: string, clock: Clock): Socket {
  const { host, port } = splitAddress(address);
  const lookup = new HostLookup(clock, (ip) => connect(port, ip));
  return connect({ ...lookup.socketOptions, host, port, noDelay: true }).once("close", () => lookup.close());
}

export class HostLookup {
  readonly #clock: Clock;
  readonly #open: (ip: string) => Socket;
  /** From the last lookup that succeeded. */
  #known: readonly LookupAddress[] = [];
  #winner: { readonly ip: string; readonly atMs: number } | undefined;
  #race: Race | undefined;
  #isClosed = false;

  /** @param open connects to the peer's port at this address, with TLS if the peer needs it */
  constructor(clock: Clock, open: (ip: string) => Socket) {
    this.#clock = clock;
    this.#open = open;
  }

  /** For `net.connect`, which goes on to the next address if one refuses, or does not accept within a second. */
  readonly socketOptions: Partial<TcpNetConnectOpts> = {
    autoSelectFamily: true,
    autoSelectFamilyAttemptTimeout: 1000,
    lookup: (host, options, done) => {
      this.#find(host, options).then(
        (addresses) => done(null, addresses),
        (error: NodeJS.ErrnoException) => done(error, []),
      );
    },
  };

  /** Closes the connections of a running race. Idempotent. */
  close(): void {
    this.#isClosed = true;
    this.#race?.end(undefined);
  }

  async #find(host: string, options: LookupOptions): Promise<LookupAddress[]> {
    const found = await this.#lookUp(host, options);
    const winner = this.#winner;
    const isDecided =
      winner !== undefined &&
      this.#clock.nowMs() - winner.atMs < winnerTrustedMs &&
      found.some(({ address }) => address === winner.ip);
    if (found.length > 1 && !isDecided && !this.#isClosed) {
      const ips = this.#winnerFirst(found).map(({ address }) => address);
      const ip = await (this.#race ??= new Race(ips, this.#clock, this.#open)).winner;
      this.#race = undefined;
      this.#winner = ip === undefined ? undefined : { ip, atMs: this.#clock.nowMs() };
    }
    return this.#winnerFirst(found);
  }

  #winnerFirst(addresses: readonly LookupAddress[]): LookupAddress[] {
    const rankOf = ({ address }: LookupAddress) => (address === this.#winner?.ip ? 0 : 1);
    return [...addresses].sort((a, b) => rankOf(a) - rankOf(b));
  }

  /** While the name server is down, the last known addresses are used. Not so if it says that the name is gone. */
  #lookUp(host: string, options: LookupOptions): Promise<readonly LookupAddress[]> {
    return new Promise((resolve, reject) => {
      const known = this.#known;
      const cancelTimer = known.length > 0 ? this.#clock.after(nameServerMsMax, () => resolve(known)) : noop;
      dns.lookup(host, { ...options, all: true }, (error, found) => {
        cancelTimer();
        if (!error) return resolve((this.#known = found));
        if (error.code === "ENOTFOUND") this.#known = [];
        if (this.#known.length > 0) resolve(this.#known);
        else reject(error);
      });
    });
  }
}

/** Greets the servers at these addresses one after the other, and keeps waiting for the earlier ones. */
class Race {
  /** The first to answer, or the only one left; undefined if none answers in time. */
  readonly winner: Promise<string | undefined>;
  readonly #untried: string[];
  readonly #clock: Clock;
  readonly #open: (ip: string) => Socket;
  readonly #headStartMs: number;
  /** The address of each socket. */
  readonly #waiting = new Map<Socket, string>();
  readonly #cancelDeadline: CancelTimer;
  #cancelNext: CancelTimer = noop;
  readonly #outcome = Promise.withResolvers<string | undefined>();

  constructor(ips: readonly string[], clock: Clock, open: (ip: string) => Socket) {
    this.#untried = [...ips];
    this.#clock = clock;
    this.#open = open;
    this.#headStartMs = Math.min(headStartMs, lastStartMs / ips.length);
    this.winner = this.#outcome.promise;
    this.#cancelDeadline = afterListening(clock, raceMsMax, () => this.end(undefined));
    this.#tryNext();
  }

  end(winner: string | undefined): void {
    this.#cancelDeadline();
    this.#cancelNext();
    for (const socket of this.#waiting.keys()) socket.destroy();
    this.#waiting.clear();
    this.#outcome.resolve(winner);
  }

  #tryNext(): void {
    this.#cancelNext();
    const left = [...this.#waiting.values(), ...this.#untried];
    if (left.length <= 1) return this.end(left[0]);
    const ip = this.#untried.shift();
    if (ip === undefined) return;
    const socket = this.#open(ip).on("error", noop);
    this.#waiting.set(socket, ip);
    socket.once("data", (bytes: Buffer) => (bytes[3] === frameTypes.settings ? this.end(ip) : socket.destroy()));
    socket.once("close", () => this.#waiting.delete(socket) && this.#tryNext());
    socket.write(greeting);
    this.#cancelNext = this.#clock.after(this.#headStartMs, () => this.#tryNext());
  }
}
