// Loaded into a server's processes. Each writes the settings that it is sent to the file `$TEST_SETTINGS.PID`.
const { writeFileSync } = process.getBuiltinModule("node:fs");

process.on("message", ({ kind, values }) => {
  if (kind === "start") writeFileSync(`${process.env.TEST_SETTINGS}.${process.pid}`, JSON.stringify(values));
});
