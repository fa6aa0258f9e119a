"""The rows `hosts`: what the threads and shards of a large host cost. Any machine can measure that."""
