# Publishes the npm package, the image and the Debian package of a tag. See .packaging/README.md.
name: Release

on:
  push:
    tags: ["v[0-9]+.[0-9]+.[0-9]+"]

permissions:
  contents: read

jobs:
  ci:
    uses: ./.github/workflows/ci.yml

  publish:
    needs: ci
    runs-on: ubuntu-24.04
    timeout-minutes: 30
    environment: release
    permissions:
      attestations: write
      contents: write
      id-token: write
      packages: write
    steps:
      - uses: actions/checkout@v7
        with:
          persist-credentials: false
      - uses: actions/setup-node@v7
        with:
          node-version: 26
          registry-url: https://registry.npmjs.org
      - name: Check that the tag, the version, the changelog and the data fixture agree
        run: |
          version=$(node --print 'require("./package.json").version')
          test "$GITHUB_REF_NAME" = "v$version"
          test -f "test/durability/versions/$version.tar.gz"
          awk -v version="$version" '/^## / { on = $2 == version; next } on' docs/reference/changelog.md >"$RUNNER_TEMP/notes.md"
          test -s "$RUNNER_TEMP/notes.md"
          printf '%s\n' "VERSION=$version" "IMAGE=ghcr.io/${GITHUB_REPOSITORY,,}" >>"$GITHUB_ENV"
      # The page's libraries are development dependencies. A release may wait days for its approval, so the
      # audit of the job before is not enough.
      - run: npm audit --include dev
      - name: Build
        run: |
          npm ci --ignore-scripts
          # npm accepts provenance only if the package names the repository that it was built in.
          npm pkg set repository.type=git "repository.url=git+$GITHUB_SERVER_URL/$GITHUB_REPOSITORY.git"
          npm pack
          .packaging/build-deb warren-broker-*.tgz
          docker build --tag "$IMAGE:$VERSION" --file .packaging/Dockerfile .
      - uses: actions/attest-build-provenance@v4
        with:
          subject-path: warren_*.deb
      - run: npm publish ./warren-broker-*.tgz --provenance --access public
      - name: Publish the image and the release
        id: image
        env:
          GH_TOKEN: ${{ github.token }}
        run: |
          docker login ghcr.io --username "$GITHUB_ACTOR" --password-stdin <<<"$GH_TOKEN"
          docker push "$IMAGE:$VERSION"
          reference=$(docker inspect --format '{{index .RepoDigests 0}}' "$IMAGE:$VERSION")
          echo "digest=${reference#*@}" >>"$GITHUB_OUTPUT"
          gh release create "$GITHUB_REF_NAME" --notes-file "$RUNNER_TEMP/notes.md" warren-broker-*.tgz warren_*.deb
      - uses: actions/attest-build-provenance@v4
        with:
          subject-name: ${{ env.IMAGE }}
          subject-digest: ${{ steps.image.outputs.digest }}
          push-to-registry: true
