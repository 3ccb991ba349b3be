ppn_core(model SOURCES app.c balloon.c disk.c disk_fit.c disk_layout.c features.c field.c firewall.c guest_report.c
    mac.c move_advice.c note.c priority.c protection.c publication.c rights.c space.c tags.c thin.c usb.c vlan.c vm.c
    vm_fields.c vm_firmware_state.c LINK ppn_base)
ppn_library(space_json SOURCES space_json.c LINK ppn_model PkgConfig::JANSSON)
