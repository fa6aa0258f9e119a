"""How often a full cache misses: the rows `eviction` of `make bench`. docs/benchmarks/eviction.md describes each."""
