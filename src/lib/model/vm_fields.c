// SPDX-License-Identifier: ISC
#include "lib/model/vm_fields.h"

#include <inttypes.h>
#include <string.h>

#include "lib/base/assert.h"
#include "lib/base/step.h"
#include "lib/model/disk_layout.h"
#include "lib/model/mac.h"
#include "lib/model/tags.h"
#include "lib/model/vlan.h"

#define CONFIG(member, key, type) PPN_FIELD(struct ppn_vm_config, member, key, type)
#define STATUS(member, key, type) PPN_FIELD(struct ppn_vm_status, member, key, type)

enum {
    STORED = PPN_FIELD_STORED,
    ADDED = PPN_FIELD_STORED | PPN_FIELD_OPTIONAL, /* added to the record after 0.2.0 */
    OBSERVED = ADDED | PPN_FIELD_OBSERVED,
    ASKED = PPN_FIELD_ASKED,
    SHOWN = PPN_FIELD_SHOWN,
    EMPTY = PPN_FIELD_EMPTY,
    IN_SPEC = PPN_FIELD_IN_SPEC,
    RARE = ADDED | PPN_FIELD_RARE,
    ADVICE = PPN_FIELD_ADVICE | SHOWN | EMPTY
};

const char ppn_name_rule[] =
    "a name has 1 to 63 characters from a-z, 0-9 and '-', and does not begin or end with '-'";
static const char image_rule[] =
    "a name has 1 to 63 characters from a-z, 0-9, '-' and '.', and does not begin or end with '-'";
static const char user_rule[] =
    "1 to 31 characters from a-z, 0-9, '_', '.' and '-', beginning with a letter";
static const char *const firmwares[] = {"bios", "uefi"};
static const char *const cpu_types[PPN_CPU_TYPES] = {
    "default", "host", "Nehalem", "Westmere", "SandyBridge", "IvyBridge", "Haswell", "Broadwell"};
static const char *const cpu_profiles[] = {"default", "standard", "windows"};
static const char *const virtio_stages[] = {"off", "prepare", "on"};
static const char *const tag_rules[] = {"unset", "drop", "pass"};
static const char *const replica_rules[] = {"off", "own", "any"};
static const char *const replica_states[] = {"none", "first", "current", "behind", "damaged"};
static const char *const sync_states[] = {"off",    "idle",     "catching-up", "in-step",
                                          "paused", "degraded", "waiting",     "unknown"};
static const char *const divergences[] = {"none", "possible", "confirmed"};
static const char *const schedules[] = {"off", "nightly"};
static const char *const balloon_states[] = {"off",     "untested", "needs-restart", "no-driver",
                                             "refused", "in-use",   "ready"};
static const char *const healths[] = {"none", "starting", "ok", "failed"};
static const char *const update_results[] = {"none", "done", "reverted", "failed"};

/* The bounds of numbers here apply to requests. vm_record_check applies a node's lower limits. */
static const struct ppn_field config_rows[] = {
    {CONFIG(name, "name", TEXT), .flags = STORED | ASKED | SHOWN, .change = PPN_CHANGE_NOW,
     .valid = ppn_name_valid, .rule = ppn_name_rule, .option = "name"},
    {CONFIG(group, "group", TEXT), .flags = STORED | ASKED | SHOWN | EMPTY,
     .change = PPN_CHANGE_NOW, .valid = ppn_name_valid, .rule = ppn_name_rule, .option = "group"},
    {CONFIG(revision, "revision", NUMBER), .flags = ADDED | SHOWN, .tag = 1, .max = UINT32_MAX},
    {CONFIG(demand.image, "image", TEXT), .flags = STORED | ASKED | SHOWN | EMPTY,
     .valid = ppn_image_name_valid, .rule = image_rule},
    {CONFIG(demand.image_hash, "image_hash", BYTES), .flags = STORED | IN_SPEC, .tag = 2},
    {CONFIG(demand.image_bytes, "image_bytes", SIZE), .flags = ADDED | IN_SPEC, .tag = 3,
     .max = INT64_MAX},
    {CONFIG(demand.memory_bytes, "memory_bytes", SIZE), .flags = STORED | ASKED | SHOWN,
     .change = PPN_CHANGE_AT_START, .min = 16ULL << 20, .max = 16ULL << 40, .option = "memory"},
    {CONFIG(demand.disk_bytes, "disk_bytes", SIZE), .flags = STORED | ASKED | SHOWN,
     .change = PPN_CHANGE_GROWS, .max = 64ULL << 40, .option = "disk"},
    {CONFIG(demand.data_disks, "data_disks", SIZES), .flags = RARE | ASKED | SHOWN,
     .change = PPN_CHANGE_AT_START, .tag = 50, .min = 1 << 20, .max = PPN_DISKS_SPAN_MAX,
     .option = "data-disk", .heading = "data disks"},
    {CONFIG(demand.data_disk_offsets, "data_disk_offsets", SIZES), .flags = RARE | SHOWN, .tag = 51,
     .min = 1, .max = PPN_DISKS_SPAN_MAX},
    {CONFIG(layout_tag, "layout_tag", BYTES), .flags = RARE, .tag = 52},
    {CONFIG(demand.vcpus, "vcpus", NUMBER), .flags = STORED | ASKED | SHOWN,
     .change = PPN_CHANGE_AT_START, .min = 1, .max = 256, .option = "cpus"},
    {CONFIG(demand.firmware, "firmware", WORD), .flags = ADDED | ASKED | SHOWN,
     .max = PPN_FIRMWARE_UEFI, .words = firmwares},
    {CONFIG(demand.node, "required_node", TEXT), .flags = ADDED | SHOWN | EMPTY | IN_SPEC,
     .change = PPN_CHANGE_NOW, .tag = 4, .valid = ppn_name_valid, .rule = ppn_name_rule,
     .option = "node", .heading = "only on"},
    {CONFIG(demand.labels, "labels", LABELS), .flags = ADDED | ASKED | SHOWN | IN_SPEC,
     .count_offset = offsetof(struct ppn_vm_config, demand.label_count), .change = PPN_CHANGE_NOW,
     .tag = 5, .option = "label", .heading = "needs"},
    {CONFIG(demand.private_only, "private", BOOL), .flags = STORED | ASKED | SHOWN,
     .change = PPN_CHANGE_NOW, .option = "private", .heading = "private"},
    {CONFIG(demand.allow_emulation, "allow_emulation", BOOL),
     .flags = ADDED | ASKED | SHOWN | IN_SPEC, .change = PPN_CHANGE_NOW, .tag = 6,
     .option = "allow-emulation"},
    {CONFIG(demand.isolation_min, "isolation_min", WORD), .flags = ADDED | ASKED | SHOWN | IN_SPEC,
     .change = PPN_CHANGE_NOW, .tag = 7, .max = PPN_ISOLATION_TDX, .words = ppn_isolation_words,
     .option = "isolation"},
    {CONFIG(demand.lan, "lan", BOOL), .flags = ADDED | ASKED | SHOWN | IN_SPEC, .tag = 8,
     .change = PPN_CHANGE_AT_START, .option = "lan"},
    {CONFIG(no_network, "no_network", BOOL), .flags = STORED | IN_SPEC, .tag = 9},
    {CONFIG(user, "user", TEXT), .flags = STORED | ASKED | SHOWN | EMPTY | IN_SPEC | PPN_FIELD_LAX,
     .tag = 10, .valid = ppn_user_valid, .rule = user_rule, .option = "user"},
    {CONFIG(restart, "restart", WORD), .flags = STORED | ASKED | SHOWN, .change = PPN_CHANGE_NOW,
     .max = PPN_RESTART_NEVER, .words = ppn_restart_words, .option = "restart",
     .heading = "restart"},
    {CONFIG(protection.copy, "copy", WORD), .flags = ADDED | ASKED | SHOWN,
     .change = PPN_CHANGE_NOW, .tag = 11, .max = PPN_REPLICA_ANY, .words = replica_rules},
    {CONFIG(protection.replica_on, "copy_on", TEXT), .flags = ADDED | ASKED | SHOWN | EMPTY,
     .change = PPN_CHANGE_NOW, .tag = 12, .valid = ppn_name_valid, .rule = ppn_name_rule},
    {CONFIG(protection.replica_every_s, "copy_every_s", NUMBER), .flags = ADDED | ASKED | SHOWN,
     .change = PPN_CHANGE_NOW, .tag = 13, .max = 7ULL * 24 * 3600},
    {CONFIG(protection.restart_elsewhere, "restart_elsewhere", BOOL),
     .flags = ADDED | ASKED | SHOWN, .change = PPN_CHANGE_NOW, .tag = 14},
    {CONFIG(protection.no_backup, "no_backup", BOOL), .flags = ADDED | ASKED | SHOWN,
     .change = PPN_CHANGE_NOW, .tag = 15},
    {CONFIG(demand.cds[0].name, "iso", TEXT), .flags = ADDED | ASKED | SHOWN | EMPTY,
     .change = PPN_CHANGE_NOW, .tag = 16, .valid = ppn_image_name_valid, .rule = image_rule,
     .option = "iso", .heading = "CD"},
    {CONFIG(demand.cds[0].hash, "iso_hash", BYTES), .flags = ADDED, .tag = 17},
    {CONFIG(demand.cds[0].bytes, "iso_bytes", SIZE), .flags = ADDED, .tag = 18, .max = INT64_MAX},
    {CONFIG(demand.cds[1].name, "iso2", TEXT), .flags = ADDED | ASKED | SHOWN | EMPTY,
     .change = PPN_CHANGE_NOW, .tag = 19, .valid = ppn_image_name_valid, .rule = image_rule,
     .option = "iso2", .heading = "second CD"},
    {CONFIG(demand.cds[1].hash, "iso2_hash", BYTES), .flags = ADDED, .tag = 20},
    {CONFIG(demand.cds[1].bytes, "iso2_bytes", SIZE), .flags = ADDED, .tag = 21, .max = INT64_MAX},
    {CONFIG(demand.tpm, "tpm", BOOL), .flags = ADDED | ASKED | SHOWN, .tag = 22, .option = "tpm",
     .heading = "TPM"},
    {CONFIG(demand.from_iso, "from_iso", BOOL), .flags = ADDED | SHOWN, .tag = 24},
    {CONFIG(demand.windows, "windows", BOOL), .flags = ADDED | ASKED | SHOWN, .tag = 25,
     .option = "windows", .heading = "Windows"},
    {CONFIG(demand.devices.virtio, "virtio", WORD), .flags = RARE | ASKED | SHOWN,
     .change = PPN_CHANGE_AT_START, .tag = 63, .max = PPN_VIRTIO_ON, .words = virtio_stages,
     .option = "virtio", .heading = "virtio"},
    {CONFIG(demand.devices.vmgenid, "vmgenid", BOOL), .flags = RARE | ASKED | SHOWN,
     .change = PPN_CHANGE_AT_START, .tag = 61, .option = "vmgenid", .heading = "vmgenid"},
    {CONFIG(demand.devices.ssd, "ssd", BOOL), .flags = RARE | ASKED | SHOWN,
     .change = PPN_CHANGE_AT_START, .tag = 62, .option = "ssd", .heading = "SSD"},
    {CONFIG(demand.encrypted, "encrypted", BOOL), .flags = ADDED | ASKED | SHOWN, .tag = 26,
     .heading = "encrypted"},
    {CONFIG(lock.pool_key_id, "pool_key_id", BYTES), .flags = RARE, .tag = 27},
    {CONFIG(lock.key_id, "key_id", BYTES), .flags = RARE, .tag = 28},
    {CONFIG(lock.sealed_key, "sealed_key", BYTES), .flags = RARE, .tag = 29},
    {CONFIG(demand.cpu_type, "cpu_type", WORD), .flags = RARE | ASKED | SHOWN,
     .change = PPN_CHANGE_AT_START, .tag = 30, .max = PPN_CPU_TYPES - 1, .words = cpu_types,
     .option = "cpu-type", .heading = "CPU type"},
    {CONFIG(demand.cpu_profile, "cpu_profile", WORD), .flags = RARE | ASKED | SHOWN,
     .change = PPN_CHANGE_AT_START, .tag = 60, .max = PPN_CPU_PROFILE_WINDOWS,
     .words = cpu_profiles, .option = "cpu-profile", .heading = "CPU profile"},
    /* This field is not stored, because it follows from the lock. */
    {CONFIG(demand.sealed, "sealed", BOOL), .flags = ASKED | SHOWN, .tag = 31, .heading = "sealed"},
    {CONFIG(demand.app.name, "app", TEXT), .flags = RARE | ASKED | SHOWN | EMPTY,
     .change = PPN_CHANGE_NOW, .tag = 32, .valid = ppn_name_valid, .rule = ppn_name_rule},
    /* This field is LAX, because a later version may know more schemes. */
    {CONFIG(demand.app.address, "app_address", TEXT),
     .flags = RARE | ASKED | SHOWN | EMPTY | PPN_FIELD_LAX, .change = PPN_CHANGE_NOW, .tag = 33,
     .valid = ppn_app_address_valid, .rule = "smb, http or https; the last two may end in :PORT"},
    {CONFIG(demand.app.update, "update", WORD), .flags = RARE | ASKED | SHOWN,
     .change = PPN_CHANGE_NOW, .tag = 34, .max = PPN_UPDATE_NIGHTLY, .words = schedules},
    /* Only attach and detach change these. The API shows them as "usb_devices". */
    {CONFIG(usb[0], "usb1", TEXT), .flags = RARE | EMPTY, .tag = 35},
    {CONFIG(usb[1], "usb2", TEXT), .flags = RARE | EMPTY, .tag = 36},
    {CONFIG(usb[2], "usb3", TEXT), .flags = RARE | EMPTY, .tag = 37},
    {CONFIG(protection.sync, "sync", BOOL), .flags = RARE | ASKED | SHOWN, .change = PPN_CHANGE_NOW,
     .tag = 38},
    {CONFIG(demand.hardware_id, "hardware_id", BYTES), .flags = RARE, .tag = 39},
    {CONFIG(demand.mac, "mac", TEXT), .flags = RARE | ASKED | SHOWN | EMPTY,
     .change = PPN_CHANGE_AT_START, .tag = 40, .valid = ppn_mac_valid, .rule = PPN_MAC_RULE,
     .option = "mac"},
    {CONFIG(demand.rescue, "rescue", BOOL), .flags = RARE | SHOWN, .change = PPN_CHANGE_AT_START,
     .tag = 41, .option = "rescue", .heading = "rescue"},
    {CONFIG(demand.thin, "thin", BOOL), .flags = RARE | ASKED | SHOWN, .change = PPN_CHANGE_NOW,
     .tag = 42, .option = "thin", .heading = "thin"},
    {CONFIG(demand.tags, "tags", TEXT), .flags = RARE | ASKED | SHOWN | EMPTY | PPN_FIELD_TAGS,
     .change = PPN_CHANGE_NOW, .tag = 43, .valid = ppn_tags_valid, .rule = ppn_tags_rule,
     .option = "tag", .heading = "tags"},
    {CONFIG(demand.priority, "priority", NUMBER), .flags = RARE | ASKED | SHOWN,
     .change = PPN_CHANGE_NOW, .tag = 64, .max = 100, .option = "priority", .heading = "priority"},
    {CONFIG(demand.io_limits.bytes_per_s, "io_limit_bytes_per_s", SIZE),
     .flags = RARE | ASKED | SHOWN, .change = PPN_CHANGE_NOW, .tag = 65, .max = 1ULL << 40,
     .option = "io-limit", .heading = "I/O limit"},
    {CONFIG(demand.io_limits.operations_per_s, "iops_limit", NUMBER), .flags = RARE | ASKED | SHOWN,
     .change = PPN_CHANGE_NOW, .tag = 66, .max = 10000000, .option = "iops-limit",
     .heading = "IOPS limit"},
    {CONFIG(demand.min_memory_bytes, "min_memory_bytes", SIZE), .flags = RARE | ASKED | SHOWN,
     .change = PPN_CHANGE_NOW, .tag = 67, .max = 16ULL << 40, .option = "min-memory",
     .heading = "min. memory"},
    {CONFIG(demand.firewall.outbound, "outbound", TEXT),
     .flags = RARE | ASKED | SHOWN | EMPTY | PPN_FIELD_RULES, .change = PPN_CHANGE_NOW, .tag = 68,
     .valid = ppn_outbound_valid, .rule = ppn_outbound_syntax, .option = "outbound"},
    {CONFIG(demand.firewall.router, "outbound_router", TEXT), .flags = RARE | SHOWN | EMPTY,
     .change = PPN_CHANGE_NOW, .tag = 69, .valid = ppn_router_valid,
     .rule = "a router is ADDRESS@MAC, or \"\" for the router of the VM's machine"},
    {CONFIG(demand.firewall.no_internet, "no_internet", BOOL), .flags = RARE | ASKED | SHOWN,
     .change = PPN_CHANGE_NOW, .tag = 70, .option = "no-internet"},
    {CONFIG(demand.vlan, "vlan", NUMBER), .flags = RARE | ASKED | SHOWN,
     .change = PPN_CHANGE_AT_START, .tag = 71, .max = PPN_VLAN_ID_MAX, .option = "vlan",
     .heading = "VLAN"},
    {CONFIG(demand.vlan_tags, "vlan_tags", WORD), .flags = RARE | ASKED | SHOWN,
     .change = PPN_CHANGE_NOW, .tag = 72, .max = PPN_VLAN_TAGS_PASS, .words = tag_rules,
     .heading = "VLAN tags"},
};

/* The addresses have no rows, because each encoding has its own form for them. */
static const struct ppn_field status_rows[] = {
    {STATUS(state, "state", WORD), .flags = STORED | SHOWN, .max = PPN_VM_UNKNOWN,
     .words = ppn_vm_state_words},
    {STATUS(ready, "ready", BOOL), .flags = STORED | SHOWN},
    {STATUS(isolation, "isolation", WORD), .flags = STORED | SHOWN, .max = PPN_ISOLATION_TDX,
     .words = ppn_isolation_words},
    {STATUS(created_unix_ms, "created_unix_ms", NUMBER), .flags = STORED | SHOWN, .max = INT64_MAX},
    {STATUS(reason, "reason", TEXT), .flags = STORED | SHOWN | EMPTY},
    {STATUS(hardware.machine_type, "machine_type", TEXT), .flags = OBSERVED | SHOWN | EMPTY},
    {STATUS(hardware.cpu_model, "cpu_model", TEXT), .flags = OBSERVED | SHOWN | EMPTY},
    {STATUS(no_cloud_init, "no_cloud_init", BOOL), .flags = OBSERVED | SHOWN},
    {STATUS(outdated.memory_bytes, "outdated_memory_bytes", SIZE), .flags = ADDED, .tag = 1,
     .max = 1ULL << 40},
    {STATUS(outdated.disk_bytes, "outdated_disk_bytes", SIZE), .flags = ADDED, .tag = 2,
     .max = 64ULL << 40},
    {STATUS(outdated_disks, "outdated_disks", SIZES), .flags = RARE, .tag = 95, .min = 1,
     .max = 64ULL << 40},
    {STATUS(outdated.vcpus, "outdated_vcpus", NUMBER), .flags = ADDED, .tag = 3, .max = 256},
    {STATUS(oversized_bytes, "oversized_bytes", SIZE), .flags = RARE, .tag = 120, .max = INT64_MAX},
    {STATUS(outdated_lan, "outdated_lan", BOOL), .flags = RARE, .tag = 86},
    {STATUS(address.lan_vlan, "lan_vlan", NUMBER), .flags = RARE | SHOWN, .tag = 147,
     .max = PPN_VLAN_ID_MAX},
    {STATUS(added_cd_drives, "added_cd_drives", BOOL), .flags = RARE, .tag = 87},
    {STATUS(rescue_boot, "rescue_boot", BOOL), .flags = RARE, .tag = 88},
    {STATUS(windows_cpu, "windows_cpu", BOOL), .flags = RARE, .tag = 125},
    {STATUS(devices.virtio, "running_virtio", WORD), .flags = RARE, .tag = 129,
     .max = PPN_VIRTIO_ON, .words = virtio_stages},
    {STATUS(devices.vmgenid, "running_vmgenid", BOOL), .flags = RARE, .tag = 126},
    {STATUS(devices.ssd, "running_ssd", BOOL), .flags = RARE, .tag = 127},
    {STATUS(saw_virtio, "saw_virtio", BOOL), .flags = RARE | SHOWN, .tag = 128},
    {STATUS(balloon.state, "balloon_state", WORD), .flags = RARE | SHOWN, .tag = 140,
     .max = PPN_BALLOON_READY, .words = balloon_states},
    {STATUS(balloon.share_bytes, "memory_share_bytes", SIZE), .flags = RARE | SHOWN, .tag = 141,
     .max = 1ULL << 40},
    {STATUS(balloon.boot_bytes, "boot_memory_bytes", SIZE), .flags = RARE | SHOWN, .tag = 142,
     .max = 1ULL << 40},
    {STATUS(balloon.returnable_bytes, "returnable_bytes", SIZE), .tag = 143, .max = 1ULL << 40},
    {STATUS(balloon.enabled, "running_balloon", BOOL), .flags = RARE, .tag = 144},
    {STATUS(balloon.exceeded, "share_exceeded", BOOL), .flags = RARE, .tag = 145},
    {STATUS(data_bytes, "data_bytes", SIZE), .flags = SHOWN, .tag = 89, .max = INT64_MAX},
    {STATUS(merge_note, "merge_note", TEXT), .flags = RARE | SHOWN | EMPTY, .tag = 115},
    {STATUS(merge_lacks_space, "merge_lacks_space", BOOL), .flags = RARE, .tag = 116},
    {STATUS(task, "task", TEXT), .flags = SHOWN | EMPTY, .tag = 4},
    {STATUS(protection.replica_state, "copy_state", WORD), .flags = SHOWN, .tag = 5,
     .max = PPN_REPLICA_DAMAGED, .words = replica_states},
    {STATUS(protection.replica_node, "copy_node", TEXT), .flags = SHOWN | EMPTY, .tag = 6,
     .valid = ppn_name_valid, .rule = ppn_name_rule},
    {STATUS(protection.replica_unix_ms, "copy_unix_ms", NUMBER), .flags = SHOWN, .tag = 7,
     .max = INT64_MAX},
    {STATUS(protection.replica_note, "copy_note", TEXT), .flags = SHOWN | EMPTY, .tag = 8},
    {STATUS(protection.replica_left_s, "copy_left_s", NUMBER), .flags = SHOWN, .tag = 30,
     .max = UINT32_MAX},
    {STATUS(protection.automatic, "has_keepers", BOOL), .flags = SHOWN, .tag = 9},
    {STATUS(protection.backup_unix_ms, "backup_unix_ms", NUMBER), .flags = SHOWN, .tag = 10,
     .max = INT64_MAX},
    {STATUS(protection.backup_node, "backup_node", TEXT), .flags = SHOWN | EMPTY, .tag = 11,
     .valid = ppn_name_valid, .rule = ppn_name_rule},
    {STATUS(protection.backup_note, "backup_note", TEXT), .flags = SHOWN | EMPTY, .tag = 12},
    {STATUS(protection.restore_test_unix_ms, "proof_unix_ms", NUMBER), .flags = SHOWN, .tag = 13,
     .max = INT64_MAX},
    {STATUS(protection.restore_test_boot_s, "proof_boot_s", NUMBER), .flags = SHOWN, .tag = 14,
     .max = UINT32_MAX},
    {STATUS(protection.restore_test_note, "proof_note", TEXT), .flags = SHOWN | EMPTY, .tag = 15},
    {STATUS(protection.voter_note, "keeper_note", TEXT), .flags = SHOWN | EMPTY, .tag = 20},
    {STATUS(locked, "locked", BOOL), .flags = SHOWN, .tag = 21},
    {STATUS(health, "health", WORD), .flags = SHOWN, .tag = 22, .max = PPN_HEALTH_FAILED,
     .words = healths},
    {STATUS(protection.restore_test_app, "proof_app", BOOL), .flags = SHOWN, .tag = 23},
    {STATUS(last_update.unix_ms, "update_unix_ms", NUMBER), .flags = RARE | SHOWN, .tag = 24,
     .max = INT64_MAX},
    {STATUS(last_update.result, "update_result", WORD), .flags = RARE | SHOWN, .tag = 25,
     .max = PPN_UPDATE_FAILED, .words = update_results},
    {STATUS(last_update.note, "update_note", TEXT), .flags = RARE | SHOWN | EMPTY, .tag = 26},
    {STATUS(reason_advice, "reason_advice", TEXT), .flags = RARE | ADVICE, .tag = 31},
    {STATUS(protection.replica_advice, "copy_note_advice", TEXT), .flags = ADVICE, .tag = 32},
    {STATUS(protection.backup_advice, "backup_note_advice", TEXT), .flags = ADVICE, .tag = 34},
    {STATUS(protection.restore_test_advice, "proof_note_advice", TEXT), .flags = ADVICE, .tag = 35},
    {STATUS(last_update.advice, "update_note_advice", TEXT), .flags = RARE | ADVICE, .tag = 36},
    {STATUS(usb[0], "usb1_state", WORD), .tag = 37, .max = PPN_USB_FAILED,
     .words = ppn_usb_state_words},
    {STATUS(usb[1], "usb2_state", WORD), .tag = 38, .max = PPN_USB_FAILED,
     .words = ppn_usb_state_words},
    {STATUS(usb[2], "usb3_state", WORD), .tag = 39, .max = PPN_USB_FAILED,
     .words = ppn_usb_state_words},
    {STATUS(usb_note, "usb_note", TEXT), .flags = EMPTY, .tag = 40},
    {STATUS(report.usage.used_bytes, "used_bytes", SIZE), .tag = 41, .max = PPN_DISK_USAGE_MAX},
    {STATUS(report.usage.total_bytes, "total_bytes", SIZE), .tag = 42, .max = PPN_DISK_USAGE_MAX},
    {STATUS(report.grows_live, "grows_live", BOOL), .tag = 43},
    {STATUS(report.lan.state, "lan_state", WORD), .tag = 44, .max = PPN_LAN_UNREACHABLE,
     .words = ppn_lan_state_words},
    {STATUS(report.lan.address, "lan_address", BYTES), .tag = 45},
    {STATUS(report.problems[0].code, "problem1_code", TEXT), .flags = EMPTY, .tag = 46},
    {STATUS(report.problems[0].error, "problem1_error", BOOL), .tag = 47},
    {STATUS(report.problems[0].text, "problem1_text", TEXT), .flags = EMPTY, .tag = 48},
    {STATUS(report.problems[1].code, "problem2_code", TEXT), .flags = EMPTY, .tag = 49},
    {STATUS(report.problems[1].error, "problem2_error", BOOL), .tag = 50},
    {STATUS(report.problems[1].text, "problem2_text", TEXT), .flags = EMPTY, .tag = 51},
    {STATUS(report.problems[2].code, "problem3_code", TEXT), .flags = EMPTY, .tag = 52},
    {STATUS(report.problems[2].error, "problem3_error", BOOL), .tag = 53},
    {STATUS(report.problems[2].text, "problem3_text", TEXT), .flags = EMPTY, .tag = 54},
    {STATUS(protection.sync_state, "sync_state", WORD), .flags = SHOWN, .tag = 55,
     .max = PPN_SYNC_UNKNOWN, .words = sync_states},
    {STATUS(protection.sync_cause, "sync_cause", WORD), .flags = SHOWN, .tag = 56,
     .max = PPN_CAUSE_SYNC_FAILED, .words = ppn_cause_words},
    {STATUS(protection.sync_flush_us, "sync_flush_us", NUMBER), .flags = SHOWN, .tag = 57,
     .max = UINT32_MAX},
    {STATUS(protection.sync_bytes_per_s, "sync_bytes_per_s", NUMBER), .flags = SHOWN, .tag = 58,
     .max = INT64_MAX},
    {STATUS(protection.sync_witnessed, "sync_witnessed", BOOL), .flags = SHOWN, .tag = 59},
    {STATUS(protection.sync_overdue, "sync_overdue", BOOL), .flags = SHOWN, .tag = 60},
    {STATUS(protection.taken_in_step, "taken_in_step", BOOL), .flags = SHOWN, .tag = 61},
    {STATUS(protection.divergence, "divergence", WORD), .flags = RARE | SHOWN, .tag = 75,
     .max = PPN_DIVERGENCE_CONFIRMED, .words = divergences},
    {STATUS(protection.rewound_vm, "rewound_vm", TEXT), .flags = RARE | SHOWN | EMPTY, .tag = 96},
    {STATUS(protection.rewound_point, "rewound_point", TEXT), .flags = SHOWN | EMPTY, .tag = 97,
     .valid = ppn_name_valid, .rule = ppn_name_rule},
    {STATUS(report.outbound, "outbound_state", WORD), .flags = SHOWN, .tag = 146,
     .max = PPN_OUTBOUND_NO_ROUTER, .words = ppn_outbound_state_words},
    {STATUS(report.ignores_sync, "ignores_sync", BOOL), .tag = 62},
    {STATUS(report.https.server, "https_server", WORD), .tag = 148, .max = PPN_HTTPS_RUNNER,
     .words = ppn_https_server_words},
    {STATUS(report.https.internal, "was_internal", BOOL), .tag = 149},
    {STATUS(report.https.account, "acme_account", TEXT), .flags = RARE | EMPTY, .tag = 150},
    {STATUS(damage.metadata, "disk_corrupt", BOOL), .flags = SHOWN, .tag = 63},
    {STATUS(damage.pending_bytes, "damage_pending_bytes", SIZE), .flags = SHOWN, .tag = 64,
     .max = INT64_MAX},
    {STATUS(damage.lost_bytes, "damage_lost_bytes", SIZE), .flags = SHOWN, .tag = 65,
     .max = INT64_MAX},
    {STATUS(damage.undecided_bytes, "damage_undecided_bytes", SIZE), .flags = SHOWN, .tag = 66,
     .max = INT64_MAX},
    {STATUS(damage.snapshot, "damaged_snapshot", TEXT), .flags = SHOWN | EMPTY, .tag = 67,
     .valid = ppn_name_valid, .rule = ppn_name_rule},
    {STATUS(damage.repairs, "repairs", NUMBER), .flags = SHOWN, .tag = 68, .max = UINT32_MAX},
    {STATUS(damage.repaired_unix_ms, "repaired_unix_ms", NUMBER), .flags = SHOWN, .tag = 69,
     .max = INT64_MAX},
    {STATUS(damage.scrubbed_unix_ms, "scrubbed_unix_ms", NUMBER), .flags = SHOWN, .tag = 70,
     .max = INT64_MAX},
    {STATUS(damage.scrubbing, "scrubbing", BOOL), .flags = SHOWN, .tag = 71},
    {STATUS(damage.scrub_overdue, "scrub_overdue", BOOL), .flags = SHOWN, .tag = 72},
    {STATUS(damage.scrub_note, "scrub_note", TEXT), .flags = RARE | SHOWN | EMPTY, .tag = 110},
    {STATUS(protection.voters_overdue, "keepers_overdue", BOOL), .flags = RARE | SHOWN, .tag = 111},
    {STATUS(damage.read_error, "read_error", BOOL), .flags = SHOWN, .tag = 85},
};

const struct ppn_fields ppn_vm_config_fields = {config_rows,
                                                sizeof(config_rows) / sizeof(config_rows[0])};
const struct ppn_fields ppn_vm_status_fields = {status_rows,
                                                sizeof(status_rows) / sizeof(status_rows[0])};

_Static_assert(sizeof(config_rows) / sizeof(config_rows[0]) <= PPN_FIELD_SET_MAX, "a bit for each");
_Static_assert(sizeof(status_rows) / sizeof(status_rows[0]) <= PPN_FIELDS_MAX, "all can be sent");
_Static_assert(PPN_USB_DEVICES_MAX == 3 && PPN_APP_PROBLEMS_MAX == 3, "rows for each");

ppn_field_set ppn_vm_field_bit(const char *key)
{
    const struct ppn_field *field = ppn_field_by_key(&ppn_vm_config_fields, key);
    PPN_ASSERT(field != NULL);
    return ppn_field_bit((uint32_t)(field - config_rows));
}

static enum ppn_error settle_isolation(struct ppn_demand *demand, ppn_field_set given,
                                       struct ppn_failure *failure)
{
    bool emulated = demand->isolation_min == PPN_ISOLATION_TCG;
    demand->kvm_required = !demand->allow_emulation;
    if (demand->allow_emulation == emulated)
        return PPN_OK;
    if ((given & ppn_vm_field_bit("isolation_min")) == 0) {
        demand->isolation_min = emulated ? PPN_ISOLATION_KVM : PPN_ISOLATION_TCG;
        return PPN_OK;
    }
    if (emulated)
        return ppn_fail(failure, PPN_ERROR_INVALID,
                        "\"isolation_min\" tcg needs \"allow_emulation\" true");
    return ppn_fail(failure, PPN_ERROR_INVALID,
                    "\"allow_emulation\" and \"isolation_min\" %s contradict each other: "
                    "emulation isolates nothing",
                    ppn_isolation_name(demand->isolation_min));
}

/* A MAC address implies a LAN interface, and is forgotten when the interface is removed. */
static enum ppn_error settle_mac(struct ppn_demand *demand, ppn_field_set given,
                                 struct ppn_failure *failure)
{
    uint8_t mac[PPN_MAC_SIZE];
    bool chosen = ppn_mac_parse(demand->mac, mac) && (given & ppn_vm_field_bit("mac")) != 0;
    if (chosen && !demand->lan && (given & ppn_vm_field_bit("lan")) != 0)
        return ppn_fail(failure, PPN_ERROR_INVALID,
                        "a MAC address needs a LAN interface; give --mac or --no-lan, not both");

    demand->lan |= chosen;
    if (!demand->lan)
        memset(mac, 0, sizeof(mac));
    ppn_mac_text(mac, demand->mac);
    return PPN_OK;
}

/* The same holds for a VLAN, and for passing the guest's own tags. Only a request that says so
 * lets a new interface, or one whose VLAN it sets, pass them. */
static enum ppn_error settle_vlan(struct ppn_demand *demand, ppn_field_set given,
                                  struct ppn_failure *failure)
{
    bool gives_vlan = (given & ppn_vm_field_bit("vlan")) != 0;
    bool gives_tags = (given & ppn_vm_field_bit("vlan_tags")) != 0;
    bool passes = gives_tags && demand->vlan_tags == PPN_VLAN_TAGS_PASS;
    bool chosen = passes || (gives_vlan && demand->vlan != 0);
    if (passes && demand->vlan != 0)
        return ppn_fail(failure, PPN_ERROR_INVALID,
                        "a VM on one VLAN cannot use tags of its own; give either --vlan ID or "
                        "--vlan all");
    if (chosen && !demand->lan && (given & ppn_vm_field_bit("lan")) != 0)
        return ppn_fail(failure, PPN_ERROR_INVALID,
                        "a VLAN needs a LAN interface; give --vlan or --no-lan, not both");

    demand->lan |= chosen;
    if (!demand->lan)
        demand->vlan = 0;
    if (!demand->lan || (gives_vlan && !gives_tags))
        demand->vlan_tags = PPN_VLAN_TAGS_UNSET;
    ppn_demand_default_tags(demand);
    return PPN_OK;
}

/* A VM without CD drives of its own boots the ISO that is inserted, unless the request says
 * otherwise. Ejecting the ISO ends a rescue. */
static enum ppn_error settle_rescue(const struct ppn_demand *old, struct ppn_demand *next,
                                    ppn_field_set given, struct ppn_failure *failure)
{
    bool has_cd = next->cds[0].name[0] != '\0';

    if ((given & ppn_vm_field_bit("rescue")) == 0)
        next->rescue =
            has_cd && (old->cds[0].name[0] != '\0' ? old->rescue : !ppn_demand_by_hand(next));
    else if (next->rescue && !has_cd)
        return ppn_fail(failure, PPN_ERROR_INVALID,
                        "there is no CD to boot from; choose one with --iso");
    return PPN_OK;
}

static enum ppn_error check_io_limits(const struct ppn_io_limits *limits,
                                      struct ppn_failure *failure)
{
    if (limits->bytes_per_s != 0 && limits->bytes_per_s < PPN_IO_BYTES_PER_S_MIN)
        return ppn_fail(failure, PPN_ERROR_INVALID,
                        "the I/O limit must be at least 1 MiB per second (1M), or 0 for no limit");
    if (limits->operations_per_s != 0 && limits->operations_per_s < PPN_IO_OPERATIONS_PER_S_MIN)
        return ppn_fail(failure, PPN_ERROR_INVALID,
                        "the IOPS limit must be at least %d, or 0 for no limit",
                        PPN_IO_OPERATIONS_PER_S_MIN);
    return PPN_OK;
}

static enum ppn_error check_min_memory(const struct ppn_demand *demand, struct ppn_failure *failure)
{
    uint64_t least = ppn_field_by_key(&ppn_vm_config_fields, "memory_bytes")->min;

    if (demand->min_memory_bytes != 0 && demand->min_memory_bytes < least)
        return ppn_fail(failure, PPN_ERROR_INVALID,
                        "the minimum memory must be at least %" PRIu64 " MiB, or 0 for no minimum",
                        least >> 20);
    if (demand->min_memory_bytes > demand->memory_bytes)
        return ppn_fail(failure, PPN_ERROR_INVALID,
                        "the minimum memory (%" PRIu64 " MiB) is more than the memory (%" PRIu64
                        " MiB); lower --min-memory, or raise --memory",
                        demand->min_memory_bytes >> 20, demand->memory_bytes >> 20);
    return PPN_OK;
}

static enum ppn_error settle_firewall(struct ppn_vm_config *config, struct ppn_failure *failure)
{
    struct ppn_firewall *firewall = &config->demand.firewall;

    if (firewall->outbound[0] == '\0')
        ppn_firewall_drop_rules(firewall);
    if (!ppn_firewall_any(firewall))
        return PPN_OK;

    if (config->no_network)
        return ppn_fail(failure, PPN_ERROR_INVALID,
                        "a VM without a network needs neither --outbound nor --no-internet");
    if (config->demand.lan)
        return ppn_fail(failure, PPN_ERROR_INVALID,
                        "a LAN interface would bypass %s; use --no-lan, or %s",
                        firewall->no_internet ? "--no-internet" : "the outbound rules",
                        firewall->no_internet ? "allow the internet" : "remove the rules");

    /* A rented machine is not on the LAN, and is not trusted to enforce or keep a restriction. */
    config->demand.private_only = true;
    return PPN_OK;
}

void ppn_vm_default_windows_devices(struct ppn_demand *demand, ppn_field_set given)
{
    demand->devices.vmgenid |= demand->windows && (given & ppn_vm_field_bit("vmgenid")) == 0;
    demand->devices.ssd |= demand->windows && (given & ppn_vm_field_bit("ssd")) == 0;
}

enum ppn_error ppn_vm_config_settle(struct ppn_vm_config *config, ppn_field_set given,
                                    struct ppn_failure *failure)
{
    if (strcmp(config->group, "default") == 0)
        memset(config->group, 0, sizeof(config->group));
    if (settle_mac(&config->demand, given, failure) != PPN_OK)
        return PPN_ERROR_INVALID;
    if (settle_vlan(&config->demand, given, failure) != PPN_OK)
        return PPN_ERROR_INVALID;
    if (check_io_limits(&config->demand.io_limits, failure) != PPN_OK)
        return PPN_ERROR_INVALID;
    if (check_min_memory(&config->demand, failure) != PPN_OK)
        return PPN_ERROR_INVALID;
    if (settle_firewall(config, failure) != PPN_OK)
        return PPN_ERROR_INVALID;
    if (config->demand.lan && config->no_network)
        return ppn_fail(failure, PPN_ERROR_INVALID, "\"lan\" needs a network");
    if (config->protection.restart_elsewhere && config->protection.copy == PPN_REPLICA_OFF)
        return ppn_fail(failure, PPN_ERROR_INVALID, "\"restart_elsewhere\" needs a replica");
    if (config->protection.sync && config->protection.copy == PPN_REPLICA_OFF) {
        if ((given & ppn_vm_field_bit("sync")) != 0)
            return ppn_fail(failure, PPN_ERROR_INVALID, "\"sync\" needs a replica");
        config->protection.sync = false;
    }
    if (config->demand.sealed && !config->demand.encrypted)
        return ppn_fail(failure, PPN_ERROR_INVALID, "a sealed VM is always encrypted");
    if (!config->demand.windows && (ppn_windows_devices_any(&config->demand.devices) ||
                                    (given & ppn_vm_field_bit("virtio")) != 0))
        return ppn_fail(failure, PPN_ERROR_INVALID,
                        "\"virtio\", \"vmgenid\" and \"ssd\" are only for VMs that are created "
                        "with --windows; all others always use virtio");
    /* A VM on the LAN must never run on a rented machine. */
    config->demand.private_only |= config->demand.lan;
    return settle_isolation(&config->demand, given, failure);
}

static enum ppn_error may_change(const struct ppn_field *field, const struct ppn_vm_config *from,
                                 const struct ppn_vm_config *to, struct ppn_failure *failure)
{
    if (!ppn_field_valid(field, to))
        return ppn_fail(failure, PPN_ERROR_INVALID, "field \"%s\" is out of range", field->key);
    if (ppn_field_equal(field, from, to))
        return PPN_OK;
    if (field->change == PPN_CHANGE_NEVER)
        return ppn_fail(failure, PPN_ERROR_INVALID,
                        "field \"%s\" cannot be changed after the VM is created", field->key);
    if (field->valid != NULL && !ppn_field_is_zero(field, to) &&
        !field->valid(ppn_field_at(field, to)))
        return ppn_fail(failure, PPN_ERROR_INVALID, "field \"%s\": %s", field->key, field->rule);
    if (field->change == PPN_CHANGE_GROWS &&
        ppn_field_number(field, to) < ppn_field_number(field, from))
        return ppn_fail(failure, PPN_ERROR_INVALID,
                        "its %s has %" PRIu64 " MiB and never shrinks, because that would cut off "
                        "the guest's data; give a larger size",
                        field->option, ppn_field_number(field, from) >> 20);
    return PPN_OK;
}

/* An interface from an older release may belong to a router, which needs its tags. */
static bool keeps_tags(const struct ppn_demand *old, const struct ppn_vm_change *change)
{
    if ((change->fields & ppn_vm_field_bit("vlan_tags")) != 0)
        return change->to.demand.vlan_tags == old->vlan_tags;
    return (change->fields & ppn_vm_field_bit("vlan")) == 0;
}

enum ppn_error ppn_vm_config_change(struct ppn_vm_config *config,
                                    const struct ppn_vm_change *change, struct ppn_failure *failure)
{
    struct ppn_vm_config next = *config;
    bool differs = false;
    if (!config->demand.lan) { /* only a forged record has these without an interface */
        memset(next.demand.mac, 0, sizeof(next.demand.mac));
        next.demand.vlan_tags = PPN_VLAN_TAGS_UNSET;
    }
    for (uint32_t i = 0; i < ppn_vm_config_fields.count; i++) {
        if ((change->fields >> i & 1) == 0)
            continue;
        enum ppn_error error = may_change(&config_rows[i], config, &change->to, failure);
        if (error)
            return error;
        ppn_field_copy(&config_rows[i], &next, &change->to);
    }
    for (uint32_t drive = 0; drive < PPN_CDS; drive++) { /* the hash and size belong to the name */
        const struct ppn_cd *cd = &change->to.demand.cds[drive];
        if ((change->fields & ppn_vm_field_bit(drive == 0 ? "iso" : "iso2")) == 0)
            continue;
        /* Only `ppn change` resolves the name to a hash. Without the hash, the image is never
         * found. */
        if (cd->name[0] != '\0' && ppn_hash_is_zero(&cd->hash))
            return ppn_fail_with(
                failure, PPN_ERROR_INVALID, PPN_NEXT(INSERT_CD, NULL, cd->name),
                "a clone, import or restore cannot add a CD; insert it afterwards with {next}");
        next.demand.cds[drive] = *cd;
    }
    bool allows_rented =
        (change->fields & ppn_vm_field_bit("private")) != 0 && !next.demand.private_only;
    enum ppn_error error = ppn_vm_config_settle(&next, change->fields, failure);
    if (config->demand.lan && next.demand.lan && keeps_tags(&config->demand, change))
        next.demand.vlan_tags = config->demand.vlan_tags;
    if (!error)
        error = settle_rescue(&config->demand, &next.demand, change->fields, failure);
    if (!error)
        error = ppn_disks_check_growth(&config->demand, &next.demand, failure);
    if (!error)
        error = ppn_disks_place(&next.demand, failure);
    if (error)
        return error;
    if (next.demand.lan && allows_rented)
        return ppn_fail(failure, PPN_ERROR_INVALID,
                        "it has a LAN interface, so it must stay private");
    if (ppn_firewall_any(&next.demand.firewall) && allows_rented)
        return ppn_fail(failure, PPN_ERROR_INVALID,
                        "it has --outbound or --no-internet, so it must stay private");
    if (config->demand.devices.virtio == PPN_VIRTIO_OFF &&
        next.demand.devices.virtio == PPN_VIRTIO_ON)
        return ppn_fail(failure, PPN_ERROR_INVALID,
                        "Windows must see a virtio disk before it can boot from one; first use "
                        "--prepare-virtio, restart the VM, and install the virtio drivers");
    for (uint32_t i = 0; i < ppn_vm_config_fields.count; i++)
        differs = differs || !ppn_field_equal(&config_rows[i], config, &next);
    next.revision += differs;
    *config = next;
    return PPN_OK;
}

void ppn_vm_config_resolved(struct ppn_vm_config *config)
{
    config->demand.disk_default = false;
    config->demand.has_firmware = true;
    config->demand.kvm_required = !config->demand.allow_emulation;
}

void ppn_vm_config_infer(struct ppn_vm_config *config, const struct ppn_vm_status *status)
{
    static const uint8_t no_mac[sizeof(status->address.lan_mac)];
    config->demand.isolation_min = status->isolation;
    config->demand.allow_emulation = status->isolation == PPN_ISOLATION_TCG;
    config->demand.lan = memcmp(status->address.lan_mac, no_mac, sizeof(no_mac)) != 0;
    ppn_vm_config_resolved(config);
}

uint64_t ppn_vm_disk_rounded(const struct ppn_vm_config *config)
{
    return ppn_disks_span_bytes(&config->demand);
}

/* Space for the LUKS header, for the tables of the qcow2 inside the volume, and for the few
 * clusters that leak at each power cut. Space that is never written costs nothing. */
enum { MIB = 1 << 20, LUKS_EXTRA_SHARE = 16, LUKS_EXTRA_BYTES = 64 * MIB };

uint64_t ppn_vm_file_bytes(const struct ppn_vm_config *config, uint64_t disk_bytes)
{
    enum { SECTOR = 512 };
    uint64_t rounded = (disk_bytes + SECTOR - 1) / SECTOR * SECTOR;
    if (!config->demand.encrypted)
        return rounded;
    return (rounded + rounded / LUKS_EXTRA_SHARE + MIB - 1) / MIB * MIB + LUKS_EXTRA_BYTES;
}

uint64_t ppn_vm_image_bytes(const struct ppn_vm_config *config)
{
    return ppn_vm_file_bytes(config, ppn_disks_span_bytes(&config->demand));
}

struct ppn_vm_sizes ppn_vm_sizes_now(const struct ppn_vm_config *config,
                                     const struct ppn_vm_status *status)
{
    const struct ppn_vm_sizes *old = &status->outdated;
    return (struct ppn_vm_sizes){
        .memory_bytes = old->memory_bytes ? old->memory_bytes : config->demand.memory_bytes,
        .disk_bytes = old->disk_bytes ? old->disk_bytes : ppn_disks_total_bytes(&config->demand),
        .vcpus = old->vcpus ? old->vcpus : config->demand.vcpus,
    };
}

struct ppn_vm_sizes ppn_vm_sizes_held(const struct ppn_vm_config *config,
                                      const struct ppn_vm_status *status)
{
    const struct ppn_vm_sizes *old = &status->outdated;
    const struct ppn_demand *demand = &config->demand;
    return (struct ppn_vm_sizes){
        .memory_bytes =
            old->memory_bytes > demand->memory_bytes ? old->memory_bytes : demand->memory_bytes,
        .disk_bytes = ppn_disks_total_bytes(demand),
        .vcpus = old->vcpus > demand->vcpus ? old->vcpus : demand->vcpus,
    };
}
