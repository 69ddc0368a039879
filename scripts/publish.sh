#!/bin/bash
# publish.sh files|image REGISTRY|chart REGISTRY|npm: the publishing steps of .github/workflows/release.yml.
#
# Each can be repeated after a failure. `files` takes what the builds have left in the working directory. The others
# download from GitHub's release, so that every registry gets the same bytes, even if the builds have run again.
set -euo pipefail
tag=$GITHUB_REF_NAME
version=${tag#v}
[[ $version = *-* ]] && is_prerelease=true || is_prerelease=false
# An account's name may have capitals, which an image's may not.
registry=$(tr '[:upper:]' '[:lower:]' <<< "${2:-}")

download() {
  gh release download "$tag" --clobber --pattern SHA256SUMS --pattern "$1"
  sha256sum --check --ignore-missing SHA256SUMS
}

log_in() {
  "$@" login "${registry%%/*}" --username "${REGISTRY_USER:?}" --password-stdin <<< "${REGISTRY_PASSWORD:?}"
}

publish_files() {
  sort -k 2 ./*.sums > SHA256SUMS
  sha256sum --check SHA256SUMS
  gh release view "$tag" &> /dev/null ||
    gh release create "$tag" --draft --verify-tag --generate-notes --prerelease=$is_prerelease
  release=$(gh release view "$tag" --json assets,isDraft)
  # The checksums go last. A release that has them is complete, and its files never change.
  if ! jq --exit-status 'any(.assets[]; .name == "SHA256SUMS")' <<< "$release" > /dev/null; then
    gh release upload "$tag" --clobber quorumfs-*
    gh release upload "$tag" SHA256SUMS
  fi
  [ "$(jq .isDraft <<< "$release")" = false ] || gh release edit "$tag" --draft=false
}

publish_image() {
  log_in docker
  download '*.image.tar'
  image=$registry/quorumfs
  for arch in x64 arm64; do
    docker load --input "quorumfs-$version-linux-$arch.image.tar"
    docker tag "quorumfs:$version" "$image:$version-$arch"
    docker push "$image:$version-$arch"
  done
  tags=(--tag "$image:$version")
  if ! $is_prerelease; then
    # Repeating the job of an older release must not move `latest` back.
    latest=$(gh release view --json tagName | jq --raw-output .tagName)
    [ "$latest" != "$tag" ] || tags+=(--tag "$image:latest")
  fi
  docker buildx imagetools create "${tags[@]}" "$image:$version-x64" "$image:$version-arm64"
}

publish_chart() {
  log_in helm registry
  download "quorumfs-chart-$version.tgz"
  helm push "quorumfs-chart-$version.tgz" "oci://$registry/charts"
}

publish_npm() {
  download '*.tgz'
  # Without a tag, npm takes `latest`, and refuses to move that back.
  flags=(--access public)
  ! $is_prerelease || flags+=(--tag next)
  for name in quorumfs @quorumfs/client; do
    [ "$(npm view "$name@$version" version 2> /dev/null)" != "$version" ] || continue
    npm publish "./$(tr / - <<< "${name#@}")-$version.tgz" "${flags[@]}"
  done
}

"publish_$1"
