ppn_fuzz(upgrade SOURCES upgrade.c ${PROJECT_SOURCE_DIR}/src/services/upgrade/record_json.c
    ${PROJECT_SOURCE_DIR}/src/services/upgrade/release_check.c LINK ppn_host ppn_os_sha256 PkgConfig::JANSSON PkgConfig::SODIUM)
