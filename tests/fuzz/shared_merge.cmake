ppn_fuzz(shared_merge SOURCES shared_merge.c LINK ppn_node)
