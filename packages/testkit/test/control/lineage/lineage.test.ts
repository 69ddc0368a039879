import { test } from "@jest/globals";
import { stories } from "./stories.js";

test.each(Object.entries(stories))("the cluster recovers if %s", (_name, story) => story());
