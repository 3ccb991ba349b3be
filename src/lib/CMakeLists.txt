ppn_add_subfolders()
