# For a tag vVERSION: runs the tests, builds the release on each system, tries it there, and publishes it. Started by
# hand, it publishes nothing. The files come first, and each registry has a job of its own, so that one that refuses
# holds up nothing else.
# CONTRIBUTING.md lists the owner's steps.
name: release

on:
  push:
    tags: ["v[0-9]*"]
  workflow_dispatch:

permissions:
  contents: read

defaults:
  run:
    shell: bash

jobs:
  test:
    uses: ./.github/workflows/test.yml

  build:
    strategy:
      fail-fast: false
      matrix:
        include:
          - { runner: ubuntu-24.04, parts: "npm,chart,image,archive" }
          - { runner: ubuntu-24.04-arm, parts: "image,archive" }
          - { runner: macos-15, parts: archive }
    runs-on: ${{ matrix.runner }}
    # Servers run on Linux, so the release does not depend on the archive for macOS.
    continue-on-error: ${{ startsWith(matrix.runner, 'macos') }}
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@v7
        with: { persist-credentials: false }
      # The archive gets this Node.js.
      - uses: actions/setup-node@v7
        with: { node-version: 26 }
      - name: Check that the tag is the package's version
        if: github.ref_type == 'tag'
        run: test "$GITHUB_REF_NAME" = "v$(node -p 'require("./package.json").version')"
      - name: Point the chart at the image, and the packages at this repository, which npm checks
        if: contains(matrix.parts, 'chart')
        run: |
          image=ghcr.io/${GITHUB_REPOSITORY_OWNER,,}/quorumfs
          sed -i "s|^  repository: quorumfs$|  repository: $image|" deploy/helm/quorumfs/values.yaml
          grep -F "$image" deploy/helm/quorumfs/values.yaml
          npm pkg set repository.type=git "repository.url=git+$GITHUB_SERVER_URL/$GITHUB_REPOSITORY.git"
      - run: npm run release -- --only ${{ matrix.parts }}
      - run: scripts/smoke-test.sh release
        # On macOS, AirPlay may have port 7000.
        env: { QUORUMFS_PORT: 17000 }
      - name: Try the npm package
        if: contains(matrix.parts, 'npm')
        run: |
          npm install --global ./release/quorumfs-[0-9]*.tgz
          quorumfs-server --version
      - run: mv release/SHA256SUMS release/${{ matrix.runner }}.sums
      - uses: actions/upload-artifact@v7
        with: { name: "${{ matrix.runner }}", path: release, if-no-files-found: error, overwrite: true }

  files:
    if: github.event_name == 'push'
    needs: [test, build]
    runs-on: ubuntu-24.04
    timeout-minutes: 30
    permissions: { contents: write }
    env:
      GH_TOKEN: ${{ github.token }}
    steps:
      - uses: actions/checkout@v7
        with: { persist-credentials: false }
      - uses: actions/download-artifact@v8
        with: { merge-multiple: true }
      - run: scripts/publish.sh files

  ghcr:
    needs: files
    runs-on: ubuntu-24.04
    timeout-minutes: 30
    permissions: { contents: read, packages: write }
    env:
      GH_TOKEN: ${{ github.token }}
      REGISTRY_USER: ${{ github.actor }}
      REGISTRY_PASSWORD: ${{ github.token }}
    steps:
      - uses: actions/checkout@v7
        with: { persist-credentials: false }
      - run: scripts/publish.sh image "ghcr.io/$GITHUB_REPOSITORY_OWNER"
      - run: scripts/publish.sh chart "ghcr.io/$GITHUB_REPOSITORY_OWNER"

  # Only the image: the chart's path has three levels, which Docker Hub does not take.
  other-registry:
    if: vars.REGISTRY != ''
    needs: files
    runs-on: ubuntu-24.04
    timeout-minutes: 30
    env:
      GH_TOKEN: ${{ github.token }}
      REGISTRY: ${{ vars.REGISTRY }}
      REGISTRY_USER: ${{ secrets.REGISTRY_USER }}
      REGISTRY_PASSWORD: ${{ secrets.REGISTRY_PASSWORD }}
    steps:
      - uses: actions/checkout@v7
        with: { persist-credentials: false }
      - run: scripts/publish.sh image "$REGISTRY"

  # There is no token: npm trusts this workflow, which it knows by the name of this file.
  npm:
    if: vars.PUBLISH_TO_NPM == 'true'
    needs: files
    runs-on: ubuntu-24.04
    timeout-minutes: 30
    permissions: { contents: read, id-token: write }
    env:
      GH_TOKEN: ${{ github.token }}
    steps:
      - uses: actions/checkout@v7
        with: { persist-credentials: false }
      - uses: actions/setup-node@v7
        with: { node-version: 26 }
      - run: scripts/publish.sh npm
