# Runs .ci/run for each push and pull request, and before a release. `nightly` runs its own commands in the same place.
name: test

on:
  push:
    branches: ["**"]
  pull_request:
  workflow_call:
    inputs:
      command: { type: string, required: false }

permissions:
  contents: read

jobs:
  test:
    runs-on: ubuntu-24.04
    timeout-minutes: 90
    # The tests install Debian's packages, mount volumes and make network namespaces. Without that right, CI fails.
    container:
      image: node:26-bookworm
      # Podman can limit memory only if it sees the root of the cgroups, and cannot keep images on the container's overlay.
      options: --privileged --init --cgroupns=host --volume /dev:/dev --volume /tmp
    steps:
      # The tests of upgrades build earlier releases.
      - uses: actions/checkout@v7
        with: { persist-credentials: false, fetch-depth: 0 }
      - uses: mamba-org/setup-micromamba@v2
        with: { init-shell: none }
      - run: git config --global --add safe.directory "*"
      - name: ${{ inputs.command || '.ci/run' }}
        run: bash -c "$COMMAND"
        env:
          COMMAND: ${{ inputs.command || 'bash .ci/run' }}
