# The readers are a library of their own, because the daemon links no YAML parser.
file(GLOB readers CONFIGURE_DEPENDS core/recipe*.c core/compose*.c)
file(GLOB core CONFIGURE_DEPENDS core/*.c)
file(GLOB shell CONFIGURE_DEPENDS *.c)
list(REMOVE_ITEM core ${readers})
ppn_core(app_recipe SOURCES ${readers} LINK ppn_model ppn_input_user_data)
ppn_core(app_core SOURCES ${core} LINK ppn_backup_core ppn_input ppn_wire PkgConfig::JANSSON)
ppn_library(app SOURCES ${shell} LINK ppn_app_core ppn_backup ppn_node_api ppn_people)

# ppn looks for the runner and the recipes in ../share/ppn from its own folder.
configure_file(ppn-app.sh ${CMAKE_BINARY_DIR}/share/ppn/ppn-app COPYONLY)
install(PROGRAMS ppn-app.sh DESTINATION share/ppn RENAME ppn-app)
file(GLOB_RECURSE recipes RELATIVE ${PROJECT_SOURCE_DIR} CONFIGURE_DEPENDS ${PROJECT_SOURCE_DIR}/recipes/*)
foreach(file ${recipes})
    configure_file(${PROJECT_SOURCE_DIR}/${file} ${CMAKE_BINARY_DIR}/share/ppn/${file} COPYONLY)
endforeach()
file(REAL_PATH ${PROJECT_SOURCE_DIR}/recipes recipe_folder) # tools/package builds from a link, which would be installed
install(DIRECTORY ${recipe_folder} DESTINATION share/ppn USE_SOURCE_PERMISSIONS)
