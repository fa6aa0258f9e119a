name: Long forms

on:
  schedule:
    - cron: "17 2 * * 6"
  workflow_dispatch:

permissions:
  contents: read

jobs:
  long:
    runs-on: ubuntu-24.04
    # ci.yml explains the container.
    container:
      image: debian:12
      options: --init --privileged
    timeout-minutes: 360
    strategy:
      fail-fast: false
      matrix:
        target: [upgrades, simulation, check, asan, tsan, fuzz, soak, archive, backups, cluster, compaction, compression,
                 container, crash, failover, follow, listpacks, maps, mirror, mixed, replicas, search, stores, tier, tls]
    steps:
      - name: Install git and make
        run: apt-get update && apt-get install -y --no-install-recommends ca-certificates git make
      - uses: actions/checkout@v4
        with:
          fetch-depth: 0  # `make upgrades` builds an earlier commit
          persist-credentials: false
      - name: Let root use the runner's clone
        run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
      - uses: mamba-org/setup-micromamba@v2
        with:
          init-shell: none
      - name: Get the compiler, CMake and Python
        run: tools/toolchain /opt/toolchain && echo /opt/toolchain/bin >>"$GITHUB_PATH"
      - run: make ${{ matrix.target }}
