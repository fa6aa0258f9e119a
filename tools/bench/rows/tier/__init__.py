"""What cold values cost: the rows `tier` of `make bench`. docs/BENCHMARKS_TIER.md describes each."""
