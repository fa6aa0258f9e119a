"""Every command that a peer has too, measured from one table of examples."""
