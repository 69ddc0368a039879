/** The page's entry point: shows the login form if one is needed, and otherwise the console. */
import { effect } from "alien-signals";
import { api, loginNeeded } from "./api.js";
import { startRouter } from "./router.js";
import { about } from "./store.js";
import { glance, startStream, stopStream } from "./stream.js";
import { slot } from "./ui/dynamic.js";
import { startTheme } from "./ui/theme.js";
import { toastRegion } from "./ui/toast.js";
import { isVisible } from "./ui/visibility.js";
import { appFrame } from "./views/frame.js";
import { loginForm } from "./views/login.js";

async function start(): Promise<void> {
  startTheme();
  startRouter();
  // If the server does not answer yet, the stream retries.
  const answer = await api.about().catch(() => undefined);
  about(answer);
  loginNeeded(answer?.authorised === false);
  effect(() => {
    if (loginNeeded()) stopStream();
    else if (isVisible()) startStream();
    else glance();
  });
  document.body.append(
    slot(() => (loginNeeded() ? loginForm() : appFrame())),
    toastRegion(),
  );
}

void start();
