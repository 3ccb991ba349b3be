ppn_core(replica SOURCES replica_choice.c replica_holder.c replica_source.c LINK ppn_base)
