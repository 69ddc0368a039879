# Each night: every part of the soak suite on a runner of its own, and seeds that the simulator has never played.
name: nightly

on:
  schedule:
    - cron: "17 2 * * *"
  workflow_dispatch:

permissions:
  contents: read

jobs:
  parts:
    runs-on: ubuntu-24.04
    timeout-minutes: 5
    outputs:
      names: ${{ steps.list.outputs.names }}
    steps:
      - uses: actions/checkout@v7
        with: { persist-credentials: false }
      - id: list
        run: |
          node --input-type=module >>"$GITHUB_OUTPUT" <<'JS'
          import { soakParts } from "./scripts/soak-parts.mjs";
          console.log(`names=${JSON.stringify(Object.keys(soakParts))}`);
          JS

  soak:
    needs: parts
    strategy:
      fail-fast: false
      matrix:
        part: ${{ fromJSON(needs.parts.outputs.names) }}
    uses: ./.github/workflows/test.yml
    with:
      command: npm run test:soak -- --part ${{ matrix.part }}

  seeds:
    uses: ./.github/workflows/test.yml
    with:
      # The run's number, followed by four zeros, so that no two nights share a seed.
      command: npm run sim -- --seed ${{ github.run_number }}0000 --seeds 5000 --jobs 4
