ppn_library(restic SOURCES restic_location.c restic_repository.c restic_snapshot.c restic_error.c
    LINK ppn_input ppn_advice_json)
pkg_check_modules(ZSTD REQUIRED IMPORTED_TARGET libzstd)
ppn_library(restic_job
    SOURCES restic_bucket.c restic_child.c restic_enter.c restic_escrow.c restic_fetch.c restic_folder.c restic_key.c restic_pieces.c
            restic_archive.c restic_checkpoint.c restic_gaps.c restic_serve.c restic_settings.c restic_source.c restic_store.c
            restic_format.c restic_objects.c restic_reader.c restic_repair.c restic_survey.c restic_verify.c restic_view.c
            restic_uploads.c restic_batch.c restic_join.c restic_trees.c
    LINK ppn_restic ppn_s3 ppn_backup_core PkgConfig::ZSTD ppn_vm_shell ppn_vm_stream ppn_os PkgConfig::OPENSSL PkgConfig::SODIUM)

add_executable(ppn-backup main.c)
target_link_libraries(ppn-backup PRIVATE ppn_restic_job)
set_target_properties(ppn-backup PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/bin)
install(TARGETS ppn-backup RUNTIME DESTINATION ${CMAKE_INSTALL_LIBEXECDIR}/ppn)
