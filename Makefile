# The only front door: every way to build, try, check and measure Cobnut. `make help` lists them.
# Each target first runs tools/setup, which installs the Debian packages that it needs, or says which are missing.
SHELL := /bin/bash
.DEFAULT_GOAL := help

# How many compilers and linters run at once. The default follows the cores and the memory.
ifndef JOBS
JOBS := $(shell tools/jobs)
endif
export JOBS
# UNITY=no compiles file by file, which is faster after small changes. A build directory keeps the last value.
UNITY ?=
FUZZ_SECONDS ?= 60
# What `make asan|ubsan|tsan` build and run: everything, or e.g. TARGETS=unit_tests TESTS='-LE integration'.
# TESTS are ctest's options, for `make test` and `make asan-integration` as well: TESTS='-R limits'.
TARGETS ?= all
TESTS ?=
BACKUPS ?=
BENCH ?=
CHART ?=
CLUSTER ?=
TLS ?=
COMPACTION ?=
COMPAT ?=
COMPRESSION ?=
CRASH ?=
FOLLOW ?=
MAPS ?=
MIXED ?=
REPLICAS ?=
SOAK ?=
SEARCH ?=
STORES ?=
TIER ?=
# Elements of each value of `make big`; strings have 512 MB from a million on.
ELEMENTS ?= 1000000
# What `make compat` runs of the suite's units and of the clients (everything when empty), and whether it writes
# redis-compat/RESULTS.md again.
UNITS ?=
UPDATE ?=
MODE ?= external
# The directories of the git clones with the suites for JSON, Bloom filters and search: redis-compat/README.md.
CLONES ?=

# Where `make install` puts things: Debian's folders for /usr, else all below PREFIX. DESTDIR goes before each path:
# the root of an image or a package.
PREFIX ?= /usr/local
override PREFIX := $(patsubst %/,%,$(PREFIX))
SYSCONFDIR ?= $(if $(filter /usr,$(PREFIX)),/etc,$(PREFIX)/etc)
DESTDIR ?=
# Which program is installed and packaged, with the cobnut-store beside it, and the folder that gets the package.
PROGRAM ?= build/cobnut
PACKAGE_DIR ?= build

# The directory of `make arm64`, and flags in place of those of a release: ARM64_FLAGS="-O1 -g0 -DNDEBUG" builds sooner.
ARM64 ?= build-arm64
ARM64_FLAGS ?=

CMAKE = cmake -S . -G Ninja $(if $(UNITY),-DUNITY=$(UNITY))
CONFIGURE = test -f $(1)/build.ninja -a -z "$(UNITY)" || $(CMAKE) -B $(1) $(2)
BUILD = cmake --build $(1) -j $(JOBS) --target $(2)

.PHONY: help run build test check big bench compat crash mixed replicas soak asan ubsan tsan asan-integration tsan-integration fuzz \
  asan-build ubsan-build tsan-build backups chart cluster compaction compression follow maps search stores tier tls simulation peer-files lint format docs clean program install install-files check-paths uninstall package package-files \
  arm64 arm64-configure arm64-package arm64-package-files

help:           ## this list
	@grep -E '^[a-z0-9-]+:.*##' Makefile | sed -E 's/:.*## */\t/' | expand -t 20

run:            ## install what is missing, build, start on port 6379 with conf/cobnut.toml
	@tools/setup run try
	@$(MAKE) --no-print-directory program
	exec ./build/cobnut conf/cobnut.toml

build:          ## the release build with the test programs, in build/; UNITY=no compiles file by file
	@tools/setup run build
	@$(call CONFIGURE,build)
	@$(call BUILD,build,all)

test:           ## build, then run the unit tests and a selection of each suite; the last line is "N passed, N failed"
	@tools/setup run test package
	@$(MAKE) --no-print-directory build
	@tools/run_tests build $(TESTS)

check:          ## what must hold before a merge: a build without warnings, the tests of `make test`, lint
	@tools/setup run test lint package
	@$(CMAKE) -B build-check -DWERROR=ON -DUNITY=$(or $(UNITY),no)
	@$(call BUILD,build-check,all)
	@tools/run_tests build-check
	@tools/lint/run build-check

lint:           ## format, clang-tidy with thread safety, layers, style, links, types of Python, headers alone
	@tools/setup run test lint
	@$(call CONFIGURE,build)
	@tools/lint/run build

asan-build: SANITIZE = address,undefined
ubsan-build: SANITIZE = undefined
tsan-build: SANITIZE = thread
asan-build ubsan-build tsan-build: %-build:
	@tools/setup run test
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
	@tools/setup run test
	@$(call CONFIGURE,build)
	@$(call BUILD,build,integration_test)
	@$(MAKE) --no-print-directory $*-build TARGETS=cobnut
	@tools/run_tests build --server build-$*/cobnut -L integration -E docs_fresh $(TESTS)

big:            ## values of 1M elements, strings of 512 MB: how long each step took, who waited; ELEMENTS=200000
	@tools/setup run test
	@$(MAKE) --no-print-directory build
	COBNUT_TEST_ELEMENTS=$(ELEMENTS) build/integration_test --source-file='*/sizes_*_test.cc'

fuzz:           ## every X_fuzz.cc with libFuzzer, FUZZ_SECONDS (60) each, in build-fuzz/
	@tools/setup run test fuzz
	@$(CMAKE) -B build-fuzz -DCMAKE_CXX_COMPILER=clang++-14 -DCOBNUT_LIBFUZZER=ON -DUNITY=no \
	  -DSANITIZE=address,undefined -DCMAKE_CXX_FLAGS=-fsanitize=fuzzer-no-link
	@tools/fuzz build-fuzz $(FUZZ_SECONDS) $(JOBS)

bench:          ## CPU, memory and latency beside redis-server; BENCH="--rows get,set", or "--compare PROGRAM ..." for the manual's figures
	@tools/setup run bench
	@$(MAKE) --no-print-directory build
	@python3 -m tools.bench $(BENCH)

compat:         ## Valkey's test suite, real clients, Prometheus, a browser; UNITS="unit/type/string redis@5", UPDATE=yes, MODE=spawn or cluster
	@tools/setup run test compat
	@$(MAKE) --no-print-directory build
	@redis-compat/run --mode $(MODE) --units "$(UNITS)" --clones $(CLONES) $(if $(UPDATE),--update) $(COMPAT)
	@test -n "$(UNITS)" -o "$(MODE)" != external || tests/run http prometheus browser

peer-files:     ## files with every type from another server, and back; PEER=/path/to/redis-server or valkey-server
	@tools/setup run test
	@$(MAKE) --no-print-directory build
	@COBNUT_TEST_PEER="$(PEER)" build/integration_test --source-file='*/peer_files_test.cc'

crash:          ## kills, stops and refused starts under load, and whether all that was promised comes back; CRASH="--rounds 1000 --seed 7"
	@tools/setup run test
	@$(MAKE) --no-print-directory program
	@tests/run crash $(CRASH)

compaction:     ## compactions beside writes, kills, power cuts, faults and the other features; COMPACTION="--rounds 500 --seed 7"
	@tools/setup run test
	@$(call CONFIGURE,build)
	@$(call BUILD,build,cobnut clock_shift disk_faults)
	@tests/run compaction $(COMPACTION)

mixed:          ## 50 rounds of all features at once, and whether every key comes back; MIXED="--rounds 500 --seed 7"
	@tools/setup run
	@$(MAKE) --no-print-directory program
	@tests/run mixed $(MIXED)

replicas:       ## 200 rounds of replication with Redis and Valkey, under load; REPLICAS="--master /path/to/redis-server"
	@tools/setup run test
	@$(MAKE) --no-print-directory program
	@tests/run dialects
	@tests/run replicas $(REPLICAS)

cluster:        ## clusters alone and with Redis and Valkey: redis-cli --cluster, kills, client libraries; CLUSTER=--help
	@tools/setup run test compat
	@$(MAKE) --no-print-directory program
	@tests/run cluster $(CLUSTER)

tls:            ## TLS with clients, replicas and clusters, also beside Redis and Valkey; TLS=--help
	@tools/setup run test
	@$(MAKE) --no-print-directory program
	@tests/run tls $(TLS)

backups:        ## backups under kills, pauses and cut links: no acknowledged write is lost; BACKUPS="--rounds 500 --seed 7"
	@tools/setup run test
	@$(MAKE) --no-print-directory program
	@tests/run backups $(BACKUPS)

compression:    ## compressed values beside every other feature; COMPRESSION=--help
	@tools/setup run test
	@$(call CONFIGURE,build)
	@$(call BUILD,build,cobnut)
	@tests/run compression $(COMPRESSION)

tier:           ## cold values at ten times maxmemory, on a faulty disk and beside the other features; TIER="--laps 500 --seed 7"
	@tools/setup run test
	@$(call CONFIGURE,build)
	@$(call BUILD,build,cobnut disk_faults tier_faults)
	@tests/run tier --laps 100 $(TIER)

search:         ## search indexes against a model, beside the other features and in clusters; SEARCH=--help
	@tools/setup run test
	@$(call CONFIGURE,build)
	@$(call BUILD,build,cobnut)
	@tests/run search --rounds 30 --laps 5 --writes 2000 $(SEARCH)

maps:           ## maps beside every other feature, and Django and RQ during a flood; MAPS="--rounds 500 --seed 7"
	@tools/setup run test
	@$(call CONFIGURE,build)
	@$(call BUILD,build,cobnut clock_shift disk_faults)
	@tests/run maps $(MAPS)

stores:         ## maps with PostgreSQL, MariaDB and other stores, through outages, kills and failovers; STORES=--help
	@tools/setup run test stores
	@$(call CONFIGURE,build)
	@$(call BUILD,build,cobnut disk_faults)
	@$(if $(STORES),,tests/run store_program)
	@tests/run stores $(STORES)

follow:         ## maps that follow their database: each rule, a model, node-redis, and 30 minutes of faults; FOLLOW=--help
	@tools/setup run test npm
	@$(call CONFIGURE,build)
	@$(call BUILD,build,cobnut clock_shift disk_faults)
	@tests/run follow --seconds 1800 --events 3 $(FOLLOW)

chart:          ## the Helm chart with a real API server, and its pods as processes that are killed, upgraded and scaled; CHART=--help
	@tools/setup run test npm
	@$(MAKE) --no-print-directory program
	@/usr/bin/python3 tests/run chart $(CHART)

simulation:     ## the cluster's rules in a simulator: 100,000 whole clusters with data, one of 1,000 nodes, a million walks of backups
	@tools/setup run build
	@$(call CONFIGURE,build)
	@$(call BUILD,build,cluster_test world_test)
	build/cluster_test --no-skip --test-case='long*'
	build/world_test --no-skip

soak:           ## ten minutes of a full cache: errors, memory, the longest steps; SOAK="--seconds 60"
	@tools/setup run bench
	@$(MAKE) --no-print-directory program
	@python3 -m tools.bench.soak $(SOAK)

format:         ## clang-format over all C++ files, in place
	@tools/setup lint
	@git ls-files -co --exclude-standard -- 'src/*.h' 'src/*.cc' 'tests/*.h' 'tests/*.cc' | \
	  xargs clang-format-14 -i

docs: build     ## write the generated text again: conf/, the table of docs/COMMANDS.md
	@tools/docs build/cobnut
	@tools/kubernetes_yaml

# Once build/ has compiled the libraries for the tests, it links build/cobnut too, so nothing is compiled twice.
# Until then build/cobnut is a copy. The ninja of build/ has no record of that file, so its first build replaces it.
program:        ## only the server, as build/cobnut, and build/cobnut-store
	@tools/setup run
ifneq ($(wildcard build/libserver.a),)
	@$(call CONFIGURE,build)
	@$(call BUILD,build,cobnut)
else
	@$(call CONFIGURE,build-program,-DBUILD_TESTING=OFF)
	@$(call BUILD,build-program,cobnut)
	@install -C -D -t build build-program/cobnut build-program/cobnut-store
endif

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
	@test $(SCOPE) = user || install -D -m 644 conf/systemd/sysusers.conf "$$ROOT/lib/sysusers.d/cobnut.conf"
	@install -D -m 644 conf/systemd/$(SCOPE)/cobnut.service "$$ROOT/$(SERVICE)"
	@sed -i 's|/usr/local/etc/|$(SYSCONFDIR)/|; s|/usr/local/bin/|$(PREFIX)/bin/|' "$$ROOT/$(SERVICE)"
	@test -e "$$CONFIG/cobnut.toml" || install -D -m 644 conf/cobnut.toml "$$CONFIG/cobnut.toml"

uninstall: check-paths ## remove what `make install` with the same PREFIX installed; a changed configuration stays
	@rm -f "$$ROOT/bin/cobnut" "$$ROOT/share/man/man1/cobnut.1" "$$ROOT/share/bash-completion/completions/cobnut" \
	  "$$ROOT/share/doc/cobnut/reference.toml" "$$ROOT/lib/sysusers.d/cobnut.conf" "$$ROOT/$(SERVICE)" \
	  "$$ROOT/bin/cobnut-store" "$$ROOT/include/cobnut/store.h" "$$ROOT/share/doc/cobnut/file_store.c"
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

# PROGRAM is the server for x86-64 that the one for arm64 meets.
arm64: arm64-configure $(if $(filter build/cobnut,$(PROGRAM)),program)
arm64:          ## cross-build for arm64 in build-arm64/, and run the tests under qemu, also beside a server for x86-64
	@tools/setup test
	@$(call BUILD,$(ARM64),$(TARGETS))
	@tools/run_tests $(ARM64) --server $(ARM64)/emulated/cobnut -L emulated $(TESTS)

arm64-package: arm64-configure ## cross-build a Debian package for arm64, in build/
	@$(call BUILD,$(ARM64),cobnut)
	@$(MAKE) --no-print-directory arm64-package-files

arm64-configure:
	@tools/setup run arm64 package
	@tools/arm64/sysroot $(ARM64)/sysroot
	@$(CMAKE) -B $(ARM64) --toolchain tools/arm64/toolchain.cmake -DCMAKE_SYSROOT="$(abspath $(ARM64))/sysroot" \
	  -DCMAKE_BUILD_TYPE=$(if $(ARM64_FLAGS),None,Release) -DCMAKE_CXX_FLAGS="$(ARM64_FLAGS)" \
	  -DX86_SERVER="$(abspath $(PROGRAM))"

arm64-package-files:
	@CC=aarch64-linux-gnu-gcc SYSROOT="$(abspath $(ARM64))/sysroot" dpkg-architecture -a arm64 -c \
	  $(MAKE) --no-print-directory package-files PROGRAM=$(ARM64)/cobnut

clean:          ## remove the build folders
	rm -rf build build-program build-check build-asan build-ubsan build-tsan build-fuzz build-arm64 .cache
