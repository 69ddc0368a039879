/** The page's entry point: shows the login form if one is needed, and otherwise the console. */
import { effect } from "alien-signals";
import { api, isLoggingOut, loginNeeded, RequestError } from "./api.js";
import { homePage } from "./rights.js";
import { startRouter } from "./router.js";
import { about, ownKey } from "./store.js";
import { startPolling, startStream, stopStream } from "./stream.js";
import { ignoreSecondClicks } from "./ui/button.js";
import { keyed } from "./ui/dynamic.js";
import { errorNote } from "./ui/failure.js";
import { capitalized } from "./ui/format.js";
import { h } from "./ui/h.js";
import { startTheme } from "./ui/theme.js";
import { toastRegion } from "./ui/toast.js";
import { isVisible } from "./ui/visibility.js";
import { appFrame } from "./views/frame.js";
import { loginForm } from "./views/login.js";

/** The session ends before the server answers. A login form would lose its input, or its new cookie, to that answer. */
const logoutNote = (): HTMLElement => h("main", { class: "login" }, h("p", { role: "status" }, "Logging out…"));

/** For a visitor whom no login would help, such as another user of the machine. */
const refusalNote = ({ message }: RequestError): HTMLElement =>
  h(
    "main",
    { class: "login" },
    h("h1", {}, "No access"),
    errorNote(() => `${capitalized(message)}.`),
  );

async function start(): Promise<void> {
  startTheme();
  ignoreSecondClicks();
  const answer = await api.about().catch((error: unknown) => (error instanceof RequestError ? error : undefined));
  if (answer instanceof RequestError && answer.status === 403) return document.body.append(refusalNote(answer));
  // If the server does not answer yet, the stream retries.
  const serverInfo = answer instanceof RequestError ? undefined : answer;
  about(serverInfo);
  ownKey(serverInfo?.key);
  loginNeeded(serverInfo?.authorised === false);
  if (location.hash === "" && serverInfo?.key) history.replaceState(null, "", homePage());
  startRouter();
  effect(() => {
    if (loginNeeded()) stopStream();
    else if (isVisible()) startStream();
    else startPolling();
  });
  document.body.append(
    keyed(
      () => (isLoggingOut() ? logoutNote : loginNeeded() ? loginForm : appFrame),
      (build) => build(),
    ),
    toastRegion(),
  );
}

void start();
