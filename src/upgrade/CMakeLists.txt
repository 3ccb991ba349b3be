ppn_subject(upgrade LINK ppn_move ppn_host)
