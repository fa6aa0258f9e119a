"""What indexes cost: the rows `search` of `make bench`. docs/benchmarks/search.md describes each."""
