import { test } from "@jest/globals";
import { stories } from "./link-stories.js";

test.each(Object.entries(stories))("%s", (_name, play) => play());
