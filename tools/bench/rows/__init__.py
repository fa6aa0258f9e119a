"""The rows of `make bench`: a module or a package for each subject."""
