"""`make bench BENCH="--compare ..."`: all figures of the manual, from one run beside several peers."""
