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
    container:
      image: debian:12
      options: --init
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
      - run: bash .ci/run
      - name: Pack the tarball
        if: github.ref_type == 'tag'
        run: make tarball
      - uses: actions/upload-artifact@v4
        if: github.ref_type == 'tag'
        with:
          name: tarball
          path: build/cobnut-*.tar.gz
          if-no-files-found: error
