packages:
  - packages/*
  - bench
  - deploy
  - scripts

# Seen from everywhere in the clone: our packages by name, and the tools of scripts/package.json.
publicHoistPattern:
  - "@quorumfs/*"
  - "@jest/globals"
  - "@types/node"
  - "@swc/*"
  - "oxlint*"
  - buf
  - "@bufbuild/buf"
  - esbuild-register
  - fast-check
  - jest
  - knip
  - oxfmt
  - rolldown
  - rolldown-plugin-dts
  - ts-proto
  - typescript
  - yaml

# No dependency runs code at install: native parts arrive as prebuilt packages.
ignoreScripts: true
saveExact: true
# The set-up script already calls the pinned version; a second download would need the network again.
pmOnFail: ignore
