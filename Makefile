# The only front door: every way to build, try, check and measure Cobnut. `make help` lists them.
# Each target first runs tools/setup, which installs the packages that it needs, or says which are missing.
.DEFAULT_GOAL := help

# How many compilers and linters run at once. The default follows the cores and the memory.
ifndef JOBS
JOBS := $(shell tools/jobs)
endif
export JOBS
# UNITY=no compiles file by file, which finds missing includes. WERROR=yes makes warnings errors.
# A build directory keeps the last value of both.
UNITY ?=
WERROR ?=
# LINT=no leaves lint out of `make check`.
LINT ?= yes
# With a commit here, the two slow checks of `make lint` read only the files whose code differs from it.
LINT_SINCE ?=
export LINT_SINCE
# What `make check` builds.
CHECK_TARGETS ?= all_tests bench_clients
FUZZ_SECONDS ?= 60
# What `make asan|ubsan|tsan` build and run: everything, or e.g. TARGETS=unit_tests TESTS='-LE integration'.
# TESTS are ctest's options, for `make test`, `make check` and `make asan-integration` as well: TESTS='-R limits'.
# `make test` then chooses among all tests. For `make dev`, TESTS names files or a suite: see tools/dev --help.
TARGETS ?= all
TESTS ?=
# The options of these targets. Each suite has such a variable too: `make crash CRASH="--rounds 10"`.
BENCH ?=
COMPAT ?=
SOAK ?=
# Elements of each value of `make big`; strings have 512 MB from a million on.
ELEMENTS ?= 1000000
# What `make compat` runs of the suite's units and of the clients (everything when empty), and whether it writes
# redis-compat/RESULTS.md again.
UNITS ?=
UPDATE ?=
MODE ?= external
# The directories of the git clones with the suites for JSON, Bloom filters and search: redis-compat/README.md.
CLONES ?=

# The release that `make old-binary` builds. OPTIMISED=yes gives it, and that of `make upgrades`, the flags of its own release build.
VERSION ?=
OPTIMISED ?=

# Where `make install` puts things: Debian's folders for /usr, else all below PREFIX. DESTDIR goes before each path:
# the root of an image or a package.
PREFIX ?= /usr/local
override PREFIX := $(patsubst %/,%,$(PREFIX))
SYSCONFDIR ?= $(if $(filter /usr,$(PREFIX)),/etc,$(PREFIX)/etc)
DESTDIR ?=
# Which program is installed and packaged, with the cobnut-store beside it, and the folder that gets packages, tarballs and images.
PROGRAM ?= build/cobnut
PACKAGE_DIR ?= build

# The directory of `make arm64`, and flags in place of those of a release: ARM64_FLAGS="-O1 -g0 -DNDEBUG" builds sooner.
ARM64 ?= build-arm64
ARM64_FLAGS ?=

CHOICES = $(if $(UNITY),-DUNITY=$(UNITY)) $(if $(WERROR),-DWERROR=$(WERROR))
CMAKE = cmake -S . -G Ninja $(CHOICES)
# The compiler is faster with huge pages.
BUILD = GLIBC_TUNABLES=glibc.malloc.hugetlb=1:glibc.malloc.top_pad=67108864 cmake --build $(1) -j $(JOBS) --target $(2)
# build/ gets its tests only when a target asks for them, because they need more packages.
IS_CONFIGURED = test -f build/build.ninja -a -z "$(strip $(CHOICES))"
HAS_TESTS = grep -qsx BUILD_TESTING:BOOL=ON build/CMakeCache.txt
CONFIGURE_PROGRAM = $(IS_CONFIGURED) || $(CMAKE) -B build $$(test -f build/build.ninja || echo -DBUILD_TESTING=OFF)
CONFIGURE_TESTS = { $(IS_CONFIGURED) && $(HAS_TESTS); } || $(CMAKE) -B build -DBUILD_TESTING=ON
# A first build of the server takes about so many minutes on a fast processor, and twice as long on a slow one.
BUILD_MINUTES = $$((1 + 9 / $(JOBS)))
ANNOUNCE = test -f build/cobnut || echo "Compiling the server with all its features, with JOBS=$(JOBS)." \
  "That takes $(BUILD_MINUTES) to $$((2 * $(BUILD_MINUTES))) minutes, and only the first time."

OLD_BINARY = tools/old_binary $(if $(filter yes,$(OPTIMISED)),--optimised)

SUITES = applications archive backups buckets chart cluster compaction compression container crash failover follow listpacks maps mirror mixed \
  replicas search stores switching tier tls

.PHONY: help run test program dev old-binary upgrades build check lint format docs clean $(SUITES) big compat fuzz peer-files simulation bench soak \
  asan ubsan tsan asan-integration tsan-integration asan-build ubsan-build tsan-build \
  install install-files check-paths uninstall package package-files tarball image \
  arm64 arm64-configure arm64-package arm64-package-files

##@ Start here

help:           ## this list
	@awk -F ':.*## *' '/^##@/ { print (groups++ ? "\n" : "") substr($$0, 5) } \
	  /^[a-z0-9-]+:.*##/ { printf "  %-18s%s\n", $$1, $$2 } \
	  /^.\(SUITES\):/ { printf "  %s\n%20s%s\n", "$(SUITES)", "", $$2 }' Makefile

run:            ## install what is missing, build, start on port 6379 with conf/cobnut.toml
	@tools/setup run try
	@$(MAKE) --no-print-directory program
	exec ./build/cobnut conf/cobnut.toml

test:           ## check that server with scenarios of every feature, and quick unit tests; the last line is "N passed, N failed"
	@tools/setup run $(if $(TESTS),check package,test)
	@$(CONFIGURE_TESTS)
	@$(ANNOUNCE)
	@$(call BUILD,build,$(if $(TESTS),all_tests,smoke_tests))
	@tools/run_tests build $(or $(TESTS),-L smoke)

program:        ## only the server, as build/cobnut, and build/cobnut-store
	@tools/setup run
	@$(CONFIGURE_PROGRAM)
	@$(ANNOUNCE)
	@$(call BUILD,build,programs)

clean:          ## remove the build folders
	rm -rf build build-dev build-program build-check build-asan build-ubsan build-tsan build-fuzz build-arm64 .cache

##@ Install and pack

install: check-paths ## build, then install below PREFIX (/usr/local); PREFIX=~/.local needs no root
	@$(MAKE) --no-print-directory program
	@$(MAKE) --no-print-directory install-files
	@echo "installed; to start it: $(PREFIX)/bin/cobnut $(SYSCONFDIR)/cobnut/cobnut.toml"

# The recipes read the paths from the environment, so that the shell takes no character of them for syntax.
check-paths install-files uninstall: export PATHS = $(PREFIX)$(SYSCONFDIR)
check-paths install-files uninstall: export ROOT = $(DESTDIR)$(PREFIX)
check-paths install-files uninstall: export CONFIG = $(DESTDIR)$(SYSCONFDIR)/cobnut
# Below ~/.local it is a service of that user, whose systemd looks in share; elsewhere one of the system.
SCOPE = $(if $(filter %/.local,$(PREFIX)),user,system)
# The manual and the users' pages that it links to. They keep their paths below share/doc/cobnut/manual, so that links work.
MANUAL = README.md LICENSE $(shell find docs -type f) $(wildcard conf/*.toml redis-compat/*.md) conf/README.md conf/kubernetes.yaml \
  conf/chart/README.md src/store_program/OWN_STORE.md tools/pack/README.md .github/SECURITY.md
SERVICE = $(if $(filter user,$(SCOPE)),share,lib)/systemd/$(SCOPE)/cobnut.service

# The service names PREFIX and SYSCONFDIR, and systemd gives a meaning to many characters.
check-paths:
	@case "$$PATHS" in [!/]*|*[!A-Za-z0-9@._/+-]*) \
	  echo "PREFIX and SYSCONFDIR must be absolute paths of letters, digits and @ . _ + -" >&2; exit 1 ;; esac

install-files: check-paths
	@install -D -m 755 "$(PROGRAM)" "$$ROOT/bin/cobnut"
	@install -D -m 755 "$$(dirname "$(PROGRAM)")/cobnut-store" "$$ROOT/bin/cobnut-store"
	@install -D -m 644 src/store_program/store.h "$$ROOT/include/cobnut/store.h"
	@install -D -m 644 src/store_program/file_store.c "$$ROOT/share/doc/cobnut/file_store.c"
	@install -D -m 644 conf/cobnut.1 "$$ROOT/share/man/man1/cobnut.1"
	@install -D -m 644 conf/cobnut.bash "$$ROOT/share/bash-completion/completions/cobnut"
	@install -D -m 644 conf/reference.toml "$$ROOT/share/doc/cobnut/reference.toml"
	@install -D -m 644 conf/durable.toml "$$ROOT/share/doc/cobnut/durable.toml"
	@rm -rf "$$ROOT/share/doc/cobnut/manual"
	@for file in $(MANUAL); do install -D -m 644 $$file "$$ROOT/share/doc/cobnut/manual/$$file" || exit; done
	@test $(SCOPE) = user || install -D -m 644 conf/systemd/sysusers.conf "$$ROOT/lib/sysusers.d/cobnut.conf"
	@install -D -m 644 conf/systemd/$(SCOPE)/cobnut.service "$$ROOT/$(SERVICE)"
	@sed -i 's|/usr/local/etc/|$(SYSCONFDIR)/|; s|/usr/local/bin/|$(PREFIX)/bin/|' "$$ROOT/$(SERVICE)"
	@test -e "$$CONFIG/cobnut.toml" || install -D -m 644 conf/cobnut.toml "$$CONFIG/cobnut.toml"

uninstall: check-paths ## remove what `make install` with the same PREFIX installed; a changed configuration stays
	@rm -f "$$ROOT/bin/cobnut" "$$ROOT/share/man/man1/cobnut.1" "$$ROOT/share/bash-completion/completions/cobnut" \
	  "$$ROOT/share/doc/cobnut/reference.toml" "$$ROOT/share/doc/cobnut/durable.toml" \
	  "$$ROOT/lib/sysusers.d/cobnut.conf" "$$ROOT/$(SERVICE)" \
	  "$$ROOT/bin/cobnut-store" "$$ROOT/include/cobnut/store.h" "$$ROOT/share/doc/cobnut/file_store.c"
	@rm -rf "$$ROOT/share/doc/cobnut/manual"
	@if cmp -s conf/cobnut.toml "$$CONFIG/cobnut.toml"; then rm "$$CONFIG/cobnut.toml"; fi
	@rmdir --ignore-fail-on-non-empty "$$ROOT/share/doc/cobnut" "$$ROOT/include/cobnut" "$$CONFIG" 2>/dev/null || true

package: program ## a Debian package in build/, for `apt install ./build/cobnut_*.deb`
	@tools/setup package
	@$(MAKE) --no-print-directory package-files

# debhelper works in a folder of its own, which holds the installed files and a copy of conf/debian.
package-files: export STAGE = $(PACKAGE_DIR)/package
package-files:
	@rm -rf "$$STAGE" "$(PACKAGE_DIR)"/cobnut_*.deb
	@mkdir -p "$$STAGE"
	@cp -r conf/debian "$$STAGE/debian"
	@sed -i "1s/)/+$$(tools/source_time))/" "$$STAGE/debian/changelog"
	@$(MAKE) --no-print-directory install-files PREFIX=/usr SYSCONFDIR=/etc DESTDIR="$$STAGE"
	@mv "$$STAGE/usr/lib/systemd/system/cobnut.service" "$$STAGE/debian/" && rm -r "$$STAGE/usr/lib/systemd"
	@cd "$$STAGE" && DEB_RULES_REQUIRES_ROOT=no debian/rules binary
	@ls "$(PACKAGE_DIR)"/cobnut_*.deb

tarball:        ## the programs with their libraries, for any directory on any Linux of this processor, in build/
image:          ## the same files as an OCI archive for podman or docker, in build/; it needs no container engine
tarball image: $(if $(filter build/cobnut,$(PROGRAM)),program)
	@tools/setup $@
	@tools/pack/$@ "$(PROGRAM)" "$(PACKAGE_DIR)"

##@ Develop

dev:            ## build file by file in build-dev/, for editors and gdb; runs TESTS=src/.../X_test.cc or TESTS="SUITE SCENARIO"
	@tools/setup run build
	@tools/setup edit || true
	@tools/dev $(TESTS)

old-binary:     ## build the release VERSION=0.7.0 of tools/releases.txt, and print its path for --old-binary; OPTIMISED=yes
	@$(OLD_BINARY) "$(VERSION)"

build:          ## the release build with the test programs, in build/; UNITY=no compiles file by file
	@tools/setup run build
	@$(CONFIGURE_TESTS)
	@$(call BUILD,build,all)

check: WERROR = yes
check:          ## what must hold before a merge: no warnings, all unit tests, all but the long scenarios of each suite, lint
	@tools/setup run check package
	@$(CONFIGURE_TESTS)
	@$(call BUILD,build,$(CHECK_TARGETS))
	@tools/run_tests build $(TESTS)
	@test "$(LINT)" = no || $(MAKE) --no-print-directory lint

lint:           ## format, clang-tidy with thread safety, layers, style, links, types of Python, headers alone
	@tools/setup run check lint
	@$(CONFIGURE_TESTS)
	@tools/lint/run build

format:         ## clang-format over all C++ files, in place
	@tools/setup lint
	@git ls-files -co --exclude-standard -- 'src/*.h' 'src/*.cc' 'tests/*.h' 'tests/*.cc' | \
	  xargs clang-format-14 -i

docs: program   ## write the generated text again: conf/, the lists in docs/reference/
	@tools/docs build/cobnut
	@tools/kubernetes_yaml

##@ Sanitizers and fuzzing

asan-build: SANITIZE = address,undefined
ubsan-build: SANITIZE = undefined
tsan-build: SANITIZE = thread
asan-build ubsan-build tsan-build: %-build:
	@tools/setup run check
	@$(CMAKE) -B build-$* -DSANITIZE=$(SANITIZE) -DCMAKE_BUILD_TYPE=RelWithDebInfo
	@$(call BUILD,build-$*,$(TARGETS))

asan:           ## the tests under the address sanitizer, in build-asan/
ubsan:          ## the tests under the undefined-behaviour sanitizer, in build-ubsan/
tsan:           ## the tests under the thread sanitizer, in build-tsan/
asan ubsan tsan: %: %-build
	@tools/run_tests build-$@ $(TESTS)

# Only the server is built anew: the tests are those of the release build, which take less long to compile and to run.
asan-integration: ## the tests over sockets against a server under the address and undefined-behaviour sanitizers
tsan-integration: ## the tests over sockets against a server under the thread sanitizer
asan-integration tsan-integration: %-integration:
	@tools/setup run check
	@$(CONFIGURE_TESTS)
	@$(call BUILD,build,integration_test)
	@$(MAKE) --no-print-directory $*-build TARGETS=cobnut
	@tools/run_tests build --server build-$*/cobnut -L integration -E 'docs_fresh|bench_traces' $(TESTS)

fuzz:           ## every X_fuzz.cc with libFuzzer, FUZZ_SECONDS (60) each, in build-fuzz/
	@tools/setup run check fuzz
	@$(CMAKE) -B build-fuzz -DCMAKE_CXX_COMPILER=clang++-22 -DCOBNUT_LIBFUZZER=ON -DUNITY=no \
	  -DSANITIZE=address,undefined -DCMAKE_CXX_FLAGS=-fsanitize=fuzzer-no-link
	@tools/fuzz build-fuzz $(FUZZ_SECONDS) $(JOBS)

##@ Long tests

applications:   # client libraries and job queues through the failovers of a group; APPLICATIONS=--help
archive:        # 200 restores to random times, damaged objects, outages and a month of pruning; ARCHIVE="--rounds 20 --seed 7"
backups:        # backups under kills, pauses and cut links: no acknowledged write is lost; BACKUPS="--rounds 500 --seed 7"
buckets:        # the archive with rclone and SeaweedFS, behind a proxy with faults, and with a hung child; BUCKETS=--help
chart:          # the Helm chart with a real API server, and its pods as processes that are killed, upgraded and scaled; CHART=--help
cluster:        # clusters alone and with Redis and Valkey: redis-cli --cluster, kills, client libraries; CLUSTER=--help
compaction:     # compactions beside writes, kills, power cuts, faults and the other features; COMPACTION="--rounds 500 --seed 7"
compression:    # compressed values beside every other feature; COMPRESSION=--help
container:      # each read command of a full server in a memory cgroup of 256 MB, from 1 and from 40 clients; CONTAINER=--help
crash:          # kills, stops and refused starts under load, and whether all that was promised comes back; CRASH="--rounds 1000 --seed 7"
failover:       # failover groups, also under random faults in network namespaces; FAILOVER="--rounds 300 --seed 7"
follow:         # maps that follow their database: each rule, a model, node-redis, and 30 minutes of faults; FOLLOW=--help
listpacks:      # values of the critical lengths, up to 268 MB, to and from Redis 7.0, Redis 8.8 and Valkey 9.1; LISTPACKS=--help
maps:           # maps beside every other feature, and Django and RQ during a flood; MAPS="--rounds 500 --seed 7"
mirror:         # maps that mirror a table, with SQL as the judge of each query, through random faults; MIRROR="--seconds 600 --seed 7"
mixed:          # 50 rounds of all features at once, and whether every key comes back; MIXED="--rounds 500 --seed 7"
replicas:       # 200 rounds of replication with Redis and Valkey, under load; REPLICAS="--master /path/to/redis-server"
search:         # search indexes against a model, beside the other features and in clusters; SEARCH=--help
stores:         # maps with PostgreSQL, MariaDB and other stores, through outages, kills and failovers; STORES=--help
tier:           # cold values at ten times maxmemory, on a faulty disk and beside the other features; TIER="--laps 500 --seed 7"
tls:            # TLS with clients, replicas and clusters, also beside Redis and Valkey; TLS=--help
$(SUITES):      ## a whole suite with its long scenarios; options go into its variable, as in CRASH=--help
	@tools/setup run test
	@tools/setup run $$(tests/run --packages $@)
	@$(CONFIGURE_TESTS)
	@$(call BUILD,build,programs preloads $(if $(filter compaction,$@),note_server))
	@tests/run --long $@ $($(shell echo $@ | tr a-z A-Z))

big:            ## values of 1M elements, strings of 512 MB: how long each step took, who waited; ELEMENTS=200000
	@tools/setup run check
	@$(CONFIGURE_TESTS)
	@$(call BUILD,build,integration_test)
	COBNUT_TEST_ELEMENTS=$(ELEMENTS) build/integration_test --source-file='*/sizes_*_test.cc'

compat:         ## Valkey's test suite, real clients, Prometheus, a browser; UNITS="unit/type/string redis@5", UPDATE=yes, MODE=spawn, cluster or failover
	@tools/setup run check compat
	@$(MAKE) --no-print-directory program
	@redis-compat/run --mode $(MODE) --units "$(UNITS)" --clones $(CLONES) $(if $(UPDATE),--update) $(COMPAT)
	@test -n "$(UNITS)" -o "$(MODE)" != external || tests/run http prometheus key_arrivals \
	    browser browser_cluster browser_keys browser_health browser_health_phone

# Each entry is a suite with those of its scenarios that run the last release beside this server.
UPGRADES = "archive upgrade" "backups upgrade upgrade_no_log record_of_old_release" "compaction upgrade rollback" \
  "failover upgrade upgrade_to_a_secret upgrade_implies_master_port upgrade_to_shared_settings \
  upgrade_of_sharing_group" \
  "listpacks earlier_release" "losses upgrade" "maps origin_at_replicas" \
  "search aggregations_beside_previous_release synonyms_beside_previous_release" \
  "stores released_version_sqlite half_upgraded_postgres half_upgraded_mysql prices_after_upgrade_sqlite \
  prices_after_upgrade_postgres prices_after_upgrade_mysql"
UPGRADE_FROM = $(shell tail -n 1 tools/releases.txt | cut -d ' ' -f 1)

upgrades:       ## the last release beside this server; then that release's own scenarios against this server
	@$(OLD_BINARY) $(UPGRADE_FROM)
	@tools/setup run check
	@$(CONFIGURE_TESTS)
	@$(call BUILD,build,$(if $(filter build/cobnut,$(PROGRAM)),programs) preloads note_server)
	@old=$$($(OLD_BINARY) $(UPGRADE_FROM)); failed=; for scenarios in $(UPGRADES); do \
	  tests/run $$scenarios --binary "$(PROGRAM)" --old-binary "$$old" || failed="$$failed $${scenarios%% *}"; done; \
	  python3 -m tests.releases.run $(UPGRADE_FROM) --binary "$(PROGRAM)" $(TESTS) \
	    || failed="$$failed those-of-$(UPGRADE_FROM)"; \
	  test -z "$$failed" || { echo "These suites have failed:$$failed" >&2; exit 1; }

peer-files:     ## files with every type from another server, and back; PEER=/path/to/redis-server or valkey-server
	@tools/setup run check
	@$(CONFIGURE_TESTS)
	@$(call BUILD,build,integration_test)
	@COBNUT_TEST_PEER="$(PEER)" build/integration_test --source-file='*/peer_files_test.cc'

simulation:     ## the cluster's rules in a simulator: 100,000 whole clusters, failover groups and single failures, one of 1,000 nodes, a million walks of backups
	@tools/setup run build
	@$(CONFIGURE_TESTS)
	@$(call BUILD,build,cluster_test world_test)
	build/cluster_test --no-skip --test-case='long*'
	build/world_test --no-skip

##@ Measure

bench:          ## CPU, memory and latency beside redis-server; BENCH="--rows get,set", or "--compare PROGRAM ..." for the manual's figures
	@tools/setup run bench
	@$(MAKE) --no-print-directory build
	@python3 -m tools.bench $(BENCH)

soak:           ## ten minutes of a full cache: errors, memory, the longest steps; SOAK="--seconds 60"
	@tools/setup run bench
	@$(MAKE) --no-print-directory program
	@python3 -m tools.bench.soak $(SOAK)

##@ arm64, from a machine for x86-64

# PROGRAM is the server for x86-64 that the one for arm64 meets.
arm64: arm64-configure $(if $(filter build/cobnut,$(PROGRAM)),program)
arm64:          ## cross-build for arm64 in build-arm64/, and run the tests under qemu, also beside a server for x86-64
	@tools/setup check
	@$(call BUILD,$(ARM64),$(TARGETS))
	@tools/run_tests $(ARM64) --server $(ARM64)/emulated/cobnut -L emulated $(TESTS)

arm64-package: arm64-configure ## cross-build a Debian package for arm64, in build/
	@$(call BUILD,$(ARM64),programs)
	@$(MAKE) --no-print-directory arm64-package-files

arm64-configure:
	@tools/setup run arm64 package
	@tools/arm64/compiler $(ARM64)/compiler
	@tools/arm64/sysroot $(ARM64)/sysroot
	@$(CMAKE) -B $(ARM64) --toolchain tools/arm64/toolchain.cmake -DCMAKE_SYSROOT="$(abspath $(ARM64))/sysroot" \
	  -DCMAKE_BUILD_TYPE=$(if $(ARM64_FLAGS),None,Release) -DCMAKE_CXX_FLAGS="$(ARM64_FLAGS)" \
	  -DX86_SERVER="$(abspath $(PROGRAM))"

arm64-package-files:
	@CC="$(abspath $(ARM64))/compiler/bin/aarch64-conda-linux-gnu-gcc" SYSROOT="$(abspath $(ARM64))/sysroot" dpkg-architecture -a arm64 -c \
	  $(MAKE) --no-print-directory package-files PROGRAM=$(ARM64)/cobnut
