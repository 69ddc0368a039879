import { beforeAll } from "@jest/globals";
import { testEveryFault } from "./every-fault.js";
import { allOptions, build } from "./program.js";

beforeAll(build, 180_000);

// With this many processes, the rate of a plain cluster overloads two cores.
testEveryFault("TLS, encryption, three SuperNodes and S3", [...allOptions, "--ops-rate", "20"]);
