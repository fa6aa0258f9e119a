"""What indexes cost: the rows `search` of `make bench`. docs/BENCHMARKS_SEARCH.md describes each."""
