# The compiler, the tools and the libraries for `make run` and `make test`, from conda-forge. It needs no root.
#     micromamba create -f conf/environment.yml && micromamba activate cobnut
# docs/start/build.md says which optional libraries it lacks.
name: cobnut
channels:
  - conda-forge
dependencies:
  # The build
  - binutils
  - cmake >=4.4
  - gxx >=16
  - make
  - ninja
  - pkg-config
  - python >=3.15
  # The server
  - jemalloc
  - libboost-devel
  - liblzf
  - libmd
  - libmicrohttpd
  - libutf8proc
  - libuv
  - lua 5.1.*
  - openssl >=3
  - re2
  - simdjson >=3
  - tomlplusplus >=3
  - xxhash
  - zstd
  # The drivers of stores
  - expat
  - libcurl >=7.84
  - libpq >=14
  - libsqlite
  - mariadb-connector-c >=3.3
  - zlib  # libcurl's file for pkg-config asks for it
  # The tests
  - doctest
  - redis-server  # has redis-cli
