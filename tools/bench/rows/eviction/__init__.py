"""How often a full cache misses: the rows `eviction` of `make bench`. docs/BENCHMARKS_EVICTION.md describes each."""
