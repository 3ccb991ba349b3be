ppn_fuzz(task_record SOURCES task_record.c LINK ppn_node_tasks)
