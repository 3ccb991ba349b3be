ppn_core(qcow2 SOURCES image_qcow2_decode.c image_qcow2_encode.c LINK ppn_model)
ppn_core(image_core SOURCES image_boot.c image_format.c image_iso.c image_qcow2.c
    LINK ppn_qcow2 ppn_model)
ppn_core(qcow2_check SOURCES check/qcow2_check.c check/qcow2_header.c check/qcow2_pass.c check/qcow2_salvage.c
    check/qcow2_tables.c LINK ppn_qcow2 ppn_model)
ppn_library(image
    SOURCES image_check.c image_import.c image_names.c image_probe.c image_save.c image_store.c image_table.c
            image_patch.c image_scan.c image_writer.c
    LINK ppn_image_core ppn_os ppn_os_sha256 ppn_model PkgConfig::SODIUM PkgConfig::JANSSON)
