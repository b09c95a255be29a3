name: release

on:
  push:
    tags: ["v*"]

permissions:
  contents: read

jobs:
  check:
    uses: ./.github/workflows/check.yml

  release:
    needs: check
    runs-on: ubuntu-latest
    timeout-minutes: 90
    permissions:
      contents: write
    steps:
      - uses: actions/checkout@v5
        with:
          fetch-depth: 0 # GoReleaser reads the tags
      - name: Write the release notes
        run: scripts/release-notes >"$RUNNER_TEMP/notes.md"
      - uses: actions/setup-go@v6
        with:
          go-version-file: go.mod
      - uses: goreleaser/goreleaser-action@v6
        with:
          version: v2.11.2 # as in .ci/run
          args: release --clean --timeout 80m
      # GoReleaser uploads nothing, so that anyone can rebuild a tag without a token.
      - name: Publish the files
        run: gh release create "$GITHUB_REF_NAME" --verify-tag --notes-file "$RUNNER_TEMP/notes.md" dist/ringside_* dist/checksums.txt
        env:
          GH_TOKEN: ${{ github.token }}
