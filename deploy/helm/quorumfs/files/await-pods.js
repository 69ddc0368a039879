// Holds an upgrade back while it would stop a healthy pod although another one is down. Kubernetes restarts the pods
// from the last to the first, and looks only at those that it has already restarted.
const { setTimeout: sleep } = process.getBuiltinModule("node:timers/promises");

// The pods that stay. There are none yet when Argo CD runs this before the first install.
const hosts = process.env.QUORUMFS_PEERS?.split(",").slice(0, Number(process.env.PODS)) ?? [];
const deadlineMs = Date.now() + 1000 * Number(process.env.WAIT_SECONDS);

const isReady = (host) =>
  fetch(`http://${host}:${process.env.PROBE_PORT}/readyz`, { signal: AbortSignal.timeout(5000) }).then(
    ({ ok }) => ok,
    () => false,
  );

async function awaitPods() {
  for (;;) {
    const ready = await Promise.all(hosts.map(isReady));
    // Pods after the last healthy one are restarted first, which is how an upgrade mends a failed one.
    const down = hosts.filter((_, index) => !ready[index] && index < ready.lastIndexOf(true));
    if (down.length === 0) process.exit(0);
    if (Date.now() >= deadlineMs) {
      console.error(`not ready: ${down.join(", ")}; restarting another pod now could end the quorum.`);
      console.error("Repair that first, or set awaitPods.enabled=false to accept an outage.");
      process.exit(1);
    }
    await sleep(2000);
  }
}

void awaitPods();
