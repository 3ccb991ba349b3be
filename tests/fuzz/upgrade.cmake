ppn_fuzz(upgrade SOURCES upgrade.c ${PROJECT_SOURCE_DIR}/src/upgrade/record_json.c LINK ppn_host PkgConfig::JANSSON)
