#!/bin/bash
# Stands in for gh, docker, helm and npm, by the name of its link. What they publish becomes a file below $WORLD.
# A command that matches $REFUSED fails, and so does one that needs more than the job's $PERMISSIONS.
set -euo pipefail
command="${0##*/} $*"
fail() { echo "$command: $1" >&2 && exit 1; }
need() { [[ $PERMISSIONS = *"\"$1\":\"write\""* ]] || fail "no permission"; }
push() {
  [ -e "login-${0##*/}-${1%%/*}" ] || fail "not logged in"
  [[ $1 != *[[:upper:]]* && $1 != docker.io/*/*/* ]] || fail "invalid name"
  [[ $1 != ghcr.io/* ]] || need packages
  install -D "$2" "$WORLD/$1"
}
[[ -z $REFUSED || ! $command =~ $REFUSED ]] || fail refused
[[ $command != gh* || -n ${GH_TOKEN:-} ]] || fail "no token"
[[ ! $command =~ ^gh\ release\ (create|upload|edit) ]] || need contents
version=${GITHUB_REF_NAME#v} release=$WORLD/releases/$GITHUB_REF_NAME

case $command in
  "gh release view --json tagName") ls "$WORLD/releases" | grep -v - | tail -n 1 | jq -R '{tagName: .}' ;;
  "gh release view "*) ls "$release" | jq -Rn '[inputs] | {assets: map({name: .}), isDraft: any(. == "draft")}' ;;
  "gh release create "*--draft*) mkdir -p "$WORLD/releases"; mkdir "$release"; touch "$release/draft" ;;
  "gh release upload "*) for file in "${@:4}"; do [ "$file" = --clobber ] || cp "$file" "$release"; done ;;
  "gh release edit "*--draft=false) rm "$release/draft" ;;
  "gh release download "*) for pattern in "${@:4}"; do [[ $pattern = --* ]] || cp "$release"/$pattern .; done ;;
  "docker login "*) grep . > "login-docker-$2" ;;
  "docker load "*) cp "$3" "quorumfs:$version" ;;
  "docker tag "*) install -D "$2" "$3" ;;
  "docker push "*) push "$2" "$2" ;;
  "docker buildx imagetools create "*)
    (cd "$WORLD" && cat "${@: -2}") > index
    for name in "${@:4:$#-5}"; do [ "$name" = --tag ] || push "$name" index; done
    ;;
  "helm registry login "*) grep . > "login-helm-$3" ;;
  "helm push "*) push "${3#oci://}/quorumfs:$version" "$2" ;;
  "npm view "*) [ -e "$WORLD/npm/$(tr /@ - <<< "${2#@}").tgz" ] && echo "$version" ;;
  "npm publish "*)
    need id-token
    [ ! -e "$WORLD/npm/$2" ] || fail "the version exists"
    [[ $version != *-* || $command = *"--tag next"* ]] || fail "a prerelease needs a tag"
    install -D "$2" "$WORLD/npm/$2"
    ;;
  *) fail "unknown command" ;;
esac
