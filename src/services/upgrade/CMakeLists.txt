ppn_subject(upgrade LINK ppn_move ppn_host ppn_os_sha256 PkgConfig::SODIUM)
target_link_libraries(ppn_upgrade_core PUBLIC ppn_input)
