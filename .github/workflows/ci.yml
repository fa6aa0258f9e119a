name: CI

on:
  pull_request:
  push:
    branches: [main]
    tags: ["v*"]

permissions:
  contents: read

jobs:
  check:
    runs-on: ubuntu-24.04
    # tools/setup installs Debian's packages, for which it must be root. The init process reaps the servers that tests kill.
    # Some tests make network and mount namespaces, which needs the privileges.
    container:
      image: debian:12
      options: --init --privileged
    timeout-minutes: 180
    steps:
      - name: Install git and make
        run: apt-get update && apt-get install -y --no-install-recommends ca-certificates git make
      - uses: actions/checkout@v4
        with:
          fetch-depth: 0  # lint compares the files with those of an earlier commit
          persist-credentials: false
      - name: Let root use the runner's clone
        run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
      - uses: mamba-org/setup-micromamba@v2
        with:
          init-shell: none
      - name: Get the compiler, CMake and Python
        run: tools/toolchain /opt/toolchain && echo /opt/toolchain/bin >>"$GITHUB_PATH"
      - run: bash .ci/run
      - name: Pack the tarball and the package
        if: github.ref_type == 'tag'
        run: |
          make tarball package
          mkdir release
          cp build/cobnut-*.tar.gz build/cobnut_*.deb release/
      - uses: actions/upload-artifact@v4
        if: github.ref_type == 'tag'
        with:
          name: release
          path: release/
          if-no-files-found: error

  # Only this job may write to the repository, and it runs none of the project's code.
  release:
    if: github.ref_type == 'tag'
    needs: check
    runs-on: ubuntu-24.04
    permissions:
      contents: write
    env:
      GH_TOKEN: ${{ github.token }}
      GH_REPO: ${{ github.repository }}
    steps:
      - uses: actions/download-artifact@v4
        with:
          name: release
      - name: Attach the files and their checksums to the release
        run: |
          sha256sum cobnut* >SHA256SUMS
          gh release view "$GITHUB_REF_NAME" || gh release create "$GITHUB_REF_NAME" --verify-tag --notes ""
          gh release upload "$GITHUB_REF_NAME" --clobber cobnut* SHA256SUMS
