# the same file for all nodes
