// SPDX-License-Identifier: ISC
#pragma once

/* Reads the file of ppn apply (docs/reference/apply.md). Each key of a VM goes to the option of ppn
 * run with the same name, so a new option needs no code here if it sets a row of lib/model/vm_fields.c.
 * Reading sends no request, and opens none of the files that the options name. */

#include "cli/vm/run_request.h"
#include "lib/base/name.h"

struct apply_vm {
    char name[PPN_NAME_MAX + 1];
    uint32_t line;
    struct run_request request; /* creates the VM; apply_check adds the image and the files */

    json_t *fields; /* the values that the file asks for, by the keys of ppn_vm_config_fields */
    json_t *lines;  /* the line of each of these keys */
    json_t *files;  /* {"option", "path", "line"} for each SSH key file and the user data */
    json_t *ports;  /* {"request", "line"} for each port and domain; NULL leaves them unchanged */

    /* Each of these excludes one value of a field, and accepts all others. */
    bool not_alone, needs_replica, not_rented;
    bool only_shown;         /* it has "dry-run: true", so other VMs cannot count on its changes */
    bool closes_ports_first; /* set by apply_preview if its machine cannot hold old and new ports */
};

struct apply_file {
    struct cli *cli;
    const char *path; /* "-" means standard input */
    struct apply_vm *vms;
    size_t count;
    char location[PATH_MAX];
    bool may_restart; /* --restart */
};

/* The caller sets `cli` and `path`. Returns false after printing the first error. Always call
 * apply_file_free afterwards. */
bool apply_file_read(struct apply_file *file, struct ppn_slice text);
void apply_file_free(struct apply_file *file);

/* The line that sets this field, or else the line of the VM's name. */
uint32_t apply_line(const struct apply_vm *vm, const char *key);

/* Makes all following error messages start with the file's name and this line number, which is
 * omitted if it is 0. */
void apply_locate(struct apply_file *file, uint32_t line);
/* Prints an error for this line. Returns false. */
bool apply_error(struct apply_file *file, uint32_t line, const char *format, ...)
    __attribute__((format(printf, 3, 4)));
