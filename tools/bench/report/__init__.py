"""The results of the benchmarks: figures, verdicts, tables and plots."""
