# For a tag vVERSION: builds the release on each system, tries it there, and publishes it. Started by hand, it publishes
# nothing. CONTRIBUTING.md lists the credentials.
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
  build:
    strategy:
      matrix:
        include:
          - { runner: ubuntu-24.04, parts: "npm,chart,image,archive" }
          - { runner: ubuntu-24.04-arm, parts: "image,archive" }
          - { runner: macos-15, parts: archive }
    runs-on: ${{ matrix.runner }}
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@v4
        with: { persist-credentials: false }
      - uses: actions/setup-node@v4
        with: { node-version: 22 }
      - name: Check that the tag is the package's version
        if: github.ref_type == 'tag'
        run: test "$GITHUB_REF_NAME" = "v$(node -p 'require("./package.json").version')"
      - name: Point the chart at the image that is published
        if: contains(matrix.parts, 'chart') && vars.REGISTRY != ''
        env:
          REGISTRY: ${{ vars.REGISTRY }}
        run: |
          sed -i "s|^  repository: quorumfs$|  repository: $REGISTRY/quorumfs|" deploy/helm/quorumfs/values.yaml
          grep -F "$REGISTRY/quorumfs" deploy/helm/quorumfs/values.yaml
      - run: npm run release -- --only ${{ matrix.parts }}
      - run: scripts/smoke-test.sh release
      - name: Try the npm package
        if: contains(matrix.parts, 'npm')
        run: |
          npm install --global ./release/quorumfs-[0-9]*.tgz
          quorumfs-server --version
      - run: mv release/SHA256SUMS release/${{ matrix.runner }}.sums
      - uses: actions/upload-artifact@v4
        with: { name: "${{ matrix.runner }}", path: release, if-no-files-found: error }

  publish:
    if: github.event_name == 'push'
    needs: build
    runs-on: ubuntu-24.04
    timeout-minutes: 30
    permissions:
      contents: write
    steps:
      - uses: actions/download-artifact@v4
        with: { merge-multiple: true }
      - uses: actions/setup-node@v4
        with: { node-version: 22 }
      - name: Check the files
        run: |
          sort -k 2 ./*.sums > SHA256SUMS
          rm ./*.sums
          sha256sum -c SHA256SUMS
          echo "VERSION=${GITHUB_REF_NAME#v}" >> "$GITHUB_ENV"
      - name: Publish the image and the chart
        if: vars.REGISTRY != ''
        env:
          REGISTRY: ${{ vars.REGISTRY }}
          REGISTRY_USER: ${{ secrets.REGISTRY_USER }}
          REGISTRY_PASSWORD: ${{ secrets.REGISTRY_PASSWORD }}
        run: |
          docker login "${REGISTRY%%/*}" --username "$REGISTRY_USER" --password-stdin <<< "$REGISTRY_PASSWORD"
          image=$REGISTRY/quorumfs
          for arch in x64 arm64; do
            docker load --input "quorumfs-$VERSION-linux-$arch.image.tar"
            docker tag "quorumfs:$VERSION" "$image:$VERSION-$arch"
            docker push "$image:$VERSION-$arch"
          done
          tags=(--tag "$image:$VERSION")
          [[ $VERSION = *-* ]] || tags+=(--tag "$image:latest")
          docker buildx imagetools create "${tags[@]}" "$image:$VERSION-x64" "$image:$VERSION-arm64"
          helm push "quorumfs-chart-$VERSION.tgz" "oci://$REGISTRY/charts" --registry-config ~/.docker/config.json
      - name: Publish the npm packages
        env:
          NPM_TOKEN: ${{ secrets.NPM_TOKEN }}
        run: |
          [ -n "$NPM_TOKEN" ] || { echo "::notice::NPM_TOKEN is not set, so nothing goes to npm" && exit 0; }
          registry=$(npm config get registry)
          npm config set "${registry#https:}:_authToken" "$NPM_TOKEN"
          [[ $VERSION = *-* ]] && tag=next || tag=latest
          for name in quorumfs quorumfs-client; do npm publish "./$name-$VERSION.tgz" --access public --tag "$tag"; done
      - name: Publish the files
        env:
          GH_TOKEN: ${{ github.token }}
          GH_REPO: ${{ github.repository }}
        run: |
          flags=(--verify-tag --generate-notes)
          [[ $VERSION != *-* ]] || flags+=(--prerelease)
          gh release create "$GITHUB_REF_NAME" "${flags[@]}" quorumfs-* SHA256SUMS
