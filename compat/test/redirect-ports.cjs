// A stored cluster remembers the addresses of its SuperNodes, so it is recorded with ports that no server uses (1, 2, 3, ...).
// This leads connections to those ports to wherever the servers listen now, as NAT would. Processes load it with `--require`.
const { Socket } = process.getBuiltinModule("node:net");

/** Ports below this one are redirected. */
const recordedPorts = 16;

/** Leads connections to port n to `basePort + n`. @returns undoes it */
function redirectPorts(basePort) {
  const { connect } = Socket.prototype;
  Socket.prototype.connect = function (...args) {
    // `net.connect` passes its arguments as one list.
    const [options] = Array.isArray(args[0]) ? args[0] : args;
    if (Number(options?.port) < recordedPorts) options.port = basePort + Number(options.port);
    return connect.apply(this, args);
  };
  return () => void (Socket.prototype.connect = connect);
}

/** The variables that make another process do so. */
function redirectingEnvironment(basePort) {
  return {
    COMPAT_BASE_PORT: String(basePort),
    NODE_OPTIONS: `${process.env.NODE_OPTIONS ?? ""} --require=${JSON.stringify(module.filename)}`,
  };
}

module.exports = { recordedPorts, redirectingEnvironment, redirectPorts };

if (process.env.COMPAT_BASE_PORT) redirectPorts(Number(process.env.COMPAT_BASE_PORT));
