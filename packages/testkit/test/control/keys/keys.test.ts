import { test } from "@jest/globals";
import { stories } from "./story.js";

test.each(Object.entries(stories))("%s", (_name, story) => story());
