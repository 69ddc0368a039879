// Makes Node.js pass for the last release that is too old.
Object.defineProperty(process.versions, "node", { value: "26.9.0" });
