ppn_fuzz(feed SOURCES feed.c ${PROJECT_SOURCE_DIR}/src/services/upgrade/feed_json.c LINK ppn_upgrade_core PkgConfig::JANSSON)
