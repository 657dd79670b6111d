# A tag such as v0.1.0 publishes the files of make dist as a release.
name: dist
on:
  push:
    tags: ["v*"]
permissions:
  contents: read
jobs:
  test:
    uses: ./.github/workflows/test.yml
  dist:
    needs: test
    runs-on: ubuntu-24.04
    permissions:
      contents: write # for the release
      id-token: write # this and the next two are for the provenance
      attestations: write
      artifact-metadata: write
    steps:
      - uses: actions/checkout@v7
        with:
          persist-credentials: false
      - uses: actions/setup-go@v7
        with:
          go-version: "1.27.x" # the tools in testdata need a newer patch release than go.mod names
          check-latest: true
          cache: false # a release must not contain what another workflow has compiled
      - run: make dist VERSION="${GITHUB_REF_NAME#v}"
      - uses: actions/attest@v4
        with:
          subject-checksums: dist/SHA256SUMS
      - run: gh release create "$GITHUB_REF_NAME" dist/* --verify-tag --prerelease="$IS_PRERELEASE" --notes "$NOTES"
        env:
          GH_TOKEN: ${{ github.token }}
          NOTES: The [changelog](${{ github.server_url }}/${{ github.repository }}/blob/${{ github.ref_name }}/CHANGELOG.md) describes this version.
          IS_PRERELEASE: ${{ contains(github.ref_name, '-') }}
