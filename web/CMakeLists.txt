# The web UI is built from a copy of its sources, so that a build as root or for a package does not write to the source tree.
find_program(NPM npm REQUIRED)
set(copy ${CMAKE_CURRENT_BINARY_DIR}/copy)
set(page ${CMAKE_BINARY_DIR}/share/ppn/web)
set(docs ${PROJECT_SOURCE_DIR}/docs)
file(GLOB_RECURSE sources CONFIGURE_DEPENDS src/* scripts/* ${docs}/*.md ${docs}/*.png ${docs}/*.yaml ${docs}/*.tsv)
file(MAKE_DIRECTORY ${copy})

add_custom_command(OUTPUT ${copy}/installed
    COMMAND ${CMAKE_COMMAND} -E copy .npmrc package.json package-lock.json ${copy}
    COMMAND ${NPM} --prefix ${copy} ci --omit=dev --ignore-scripts --loglevel=error
    COMMAND ${CMAKE_COMMAND} -E touch ${copy}/installed
    DEPENDS .npmrc package.json package-lock.json WORKING_DIRECTORY ${CMAKE_CURRENT_SOURCE_DIR}
    COMMENT "Fetching the web UI's libraries with npm")
add_custom_command(OUTPUT ${page}/index.html
    COMMAND ${CMAKE_COMMAND} -E rm -rf ${copy}/src ${copy}/scripts
    COMMAND cp -R src scripts tsconfig.json ${copy}
    COMMAND ${NPM} --prefix ${copy} --silent run build -- ${page} ${docs}
    DEPENDS ${copy}/installed ${sources} tsconfig.json WORKING_DIRECTORY ${CMAKE_CURRENT_SOURCE_DIR}
    COMMENT "Building the web UI")
add_custom_target(ppn-page ALL DEPENDS ${page}/index.html)
install(DIRECTORY ${page} DESTINATION ${CMAKE_INSTALL_DATADIR}/ppn)
