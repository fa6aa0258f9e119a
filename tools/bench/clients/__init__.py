"""The programs that put load on a server, and the code that runs them."""
