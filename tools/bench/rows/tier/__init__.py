"""What cold values cost: the rows `tier` of `make bench`. docs/benchmarks/tier.md describes each."""
