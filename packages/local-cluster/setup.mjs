// Release 0.1.0 had its set-up script at this path, and existing scripts still call it.
import { setUp } from "../../scripts/setup.mjs";

await setUp();
