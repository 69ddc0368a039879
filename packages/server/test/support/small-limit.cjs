// Loaded into a server's processes. They believe in a limit of 512 MiB, and the main one prints the flags that it gives V8.
const v8 = process.getBuiltinModule("node:v8");

const { setFlagsFromString } = v8;
process.constrainedMemory = () => 512 * 2 ** 20;
v8.setFlagsFromString = (flag) => {
  if (!process.send) process.stderr.write(`${flag}\n`);
  setFlagsFromString(flag);
};
