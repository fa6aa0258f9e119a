"""The benchmarks: `python3 -m tools.bench`, and programs that measure one thing, such as `tools.bench.callgrind`."""
