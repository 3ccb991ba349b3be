// SPDX-License-Identifier: ISC
#include "cli/setup/swap.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "cli/setup/next_steps.h"
#include "cli/setup/program.h"
#include "cli/setup/service.h"
#include "cli/setup/swap_tables.h"
#include "lib/host/facts.h"
#include "lib/host/swap.h"
#include "lib/input/text.h"
#include "lib/os/os_file.h"

/* The steps are: swapoff, write crypttab, write fstab, start the device. Only the change of fstab
 * affects the next boot, and it is atomic, so a crash leaves the old setup or the new one. */

#define SLEEP_FOLDER "/etc/systemd/sleep.conf.d"

enum { TABLE_MAX = 256 * 1024, UUID_SIZE = 36, UNIT_MAX = 96, START_S = 120, TABLE_MODE = 0644 };
enum { SPARE_MEMORY_BYTES = 256 << 20 };

struct table {
    const char *path;
    bool existed, written;
    mode_t mode;
    struct ppn_slice old;
    uint8_t old_bytes[TABLE_MAX], new_bytes[TABLE_MAX];
};

struct job {
    const struct host_swap *swap;
    struct setup_swap_area area;
    struct table fstab, crypttab;
    bool listed; /* the area was listed in fstab */
    struct setup_result result;
};

static bool run(struct job *job, const char *const *argv, unsigned timeout_s)
{
    struct setup_program program = {.argv = argv, .timeout_s = timeout_s};
    bool done = setup_run(&program, &job->result) == 0;
    job->result.out.text[strcspn(job->result.out.text, "\n")] = '\0';
    return done;
}

static bool is_same(const char *a, const char *b)
{
    struct stat x;
    struct stat y;
    if (stat(a, &x) != 0 || stat(b, &y) != 0)
        return false;
    if (S_ISBLK(x.st_mode) && S_ISBLK(y.st_mode))
        return x.st_rdev == y.st_rdev;
    return x.st_dev == y.st_dev && x.st_ino == y.st_ino;
}

static bool is_meant(const void *context, struct ppn_slice source)
{
    static struct setup_result found;
    const struct host_swap *swap = context;
    char text[SETUP_SWAP_SOURCE_MAX];
    if (source.size >= sizeof(text))
        return false;
    (void)input_copy(text, sizeof(text), source);
    if (text[0] == '/')
        return is_same(text, swap->path);
    struct setup_program findfs = {.argv = SETUP_ARGV("/sbin/findfs", text), .timeout_s = START_S};
    if (text[0] == '-' || setup_run(&findfs, &found) != 0)
        return false;
    found.out.text[strcspn(found.out.text, "\n")] = '\0';
    return is_same(found.out.text, swap->path);
}

/* ---- checks ---- */

static enum ppn_error check_tools(bool encrypt, struct ppn_failure *why)
{
    if (!encrypt)
        return PPN_OK;
    if (!setup_has_systemd())
        return ppn_fail(why, PPN_ERROR_UNSUPPORTED,
                        "encrypting swap requires systemd; to do without swap, use --swap off");
    if (!os_file_exists("/lib/systemd/systemd-cryptsetup"))
        return ppn_fail(why, PPN_ERROR_UNSUPPORTED,
                        "to encrypt swap, first run: sudo apt install systemd-cryptsetup");
    return PPN_OK;
}

static enum ppn_error name_area(struct job *job, bool encrypt, struct ppn_failure *why)
{
    const char *path = job->swap->path;
    const char *uuid = job->result.out.text;
    if (strncmp(path, "/dev/zram", strlen("/dev/zram")) == 0 ||
        strncmp(path, "/dev/loop", strlen("/dev/loop")) == 0 || strpbrk(path, " \t\n\\#") != NULL)
        return ppn_fail(why, PPN_ERROR_UNSUPPORTED,
                        "%.100s must be changed by hand: stop what switches it on, then swapoff it",
                        path);
    if (!run(job,
             SETUP_ARGV("/sbin/blkid", "-p", "-n", "swap", "-s", "UUID", "-o", "value", "--", path),
             START_S) ||
        strlen(uuid) != UUID_SIZE || strspn(uuid, "0123456789abcdef-") != UUID_SIZE)
        return ppn_fail(why, PPN_ERROR_UNSUPPORTED,
                        "%.100s has no UUID by which it could be found at each boot", path);
    job->area = (struct setup_swap_area){.is_meant = is_meant, .context = job->swap};
    (void)snprintf(job->area.source, sizeof(job->area.source), "%s%.*s",
                   job->swap->file ? "" : "UUID=", HOST_SWAP_PATH_MAX,
                   job->swap->file ? path : uuid);
    if (encrypt)
        (void)snprintf(job->area.name, sizeof(job->area.name), "ppnswap_%.8s", uuid);
    return PPN_OK;
}

/* swapoff moves the swapped pages into memory. If they do not fit, the kernel kills a VM. */
static enum ppn_error check_memory(const struct host_swap *swap, struct ppn_failure *why)
{
    struct host_memory memory;
    if (swap->used_bytes == 0 || (host_memory("", &memory) == PPN_OK &&
                                  memory.available_bytes > swap->used_bytes + SPARE_MEMORY_BYTES))
        return PPN_OK;
    return ppn_fail(
        why, PPN_ERROR_FULL,
        "the contents of %.100s do not fit into the free memory; stop a VM, and try again",
        swap->path);
}

/* ---- the tables ---- */

static enum ppn_error read_table(struct table *table, const char *path, struct ppn_failure *why)
{
    struct stat status;
    table->path = path;
    table->written = false;
    table->old = ppn_slice(table->old_bytes, 0);
    FILE *file = fopen(path, "re");
    table->existed = file != NULL;
    table->mode = TABLE_MODE;
    if (file == NULL)
        return errno == ENOENT
                   ? PPN_OK
                   : ppn_fail(why, PPN_ERROR_IO, "cannot read %s: %s", path, strerror(errno));
    if (fstat(fileno(file), &status) == 0)
        table->mode = status.st_mode & ACCESSPERMS;
    table->old.size = fread(table->old_bytes, 1, TABLE_MAX, file);
    bool complete = feof(file) != 0 && ferror(file) == 0;
    (void)fclose(file);
    return complete ? PPN_OK : ppn_fail(why, PPN_ERROR_IO, "cannot read all of %s", path);
}

/* Replaces the file atomically. If it is a symbolic link, its target is replaced. */
static enum ppn_error replace(const struct table *table, struct ppn_slice bytes,
                              struct ppn_failure *why)
{
    char *target = realpath(table->path, NULL);
    enum ppn_error error =
        os_file_replace(target != NULL ? target : table->path, bytes, table->mode, why);
    free(target);
    return error;
}

static enum ppn_error write_table(struct table *table, const struct ppn_writer *text,
                                  struct ppn_failure *why)
{
    if (text->overflow)
        return ppn_fail(why, PPN_ERROR_TOO_BIG, "%s is too long", table->path);
    enum ppn_error error = replace(table, ppn_written(text), why);
    table->written = error == PPN_OK;
    return error;
}

static bool restore(const struct table *table)
{
    if (!table->written)
        return true;
    return table->existed ? replace(table, table->old, NULL) == PPN_OK : unlink(table->path) == 0;
}

static enum ppn_error write_tables(struct job *job, struct ppn_failure *why)
{
    struct ppn_writer text = ppn_writer(job->crypttab.new_bytes, TABLE_MAX);
    if (job->area.name[0] != '\0') {
        setup_swap_crypttab(job->crypttab.old, &job->area, &text);
        enum ppn_error error = write_table(&job->crypttab, &text, why);
        if (error != PPN_OK)
            return error;
    }
    text = ppn_writer(job->fstab.new_bytes, TABLE_MAX);
    job->listed = setup_swap_fstab(job->fstab.old, &job->area, &text);
    return write_table(&job->fstab, &text, why);
}

/* ---- one area ---- */

static bool reload(struct job *job)
{
    return !setup_has_systemd() || run(job, SETUP_ARGV("systemctl", "daemon-reload"), START_S);
}

static bool control(struct job *job, const char *verb)
{
    char service[UNIT_MAX];
    char swap[UNIT_MAX];
    if (job->area.name[0] == '\0')
        return true;
    (void)snprintf(service, sizeof(service), "systemd-cryptsetup@%s.service", job->area.name);
    (void)snprintf(swap, sizeof(swap), "dev-mapper-%s.swap", job->area.name);
    return run(job, SETUP_ARGV("systemctl", verb, service, swap), START_S);
}

static void undo(struct job *job)
{
    if (job->fstab.written)
        (void)control(job, "stop");
    bool restored = restore(&job->fstab) && restore(&job->crypttab);
    (void)reload(job);
    if (restored && run(job, SETUP_ARGV("/sbin/swapon", "--", job->swap->path), START_S))
        (void)fputs("The swap is unchanged.\n", stderr);
    else
        (void)fputs("That swap is off now. See /etc/fstab and /etc/crypttab.\n", stderr);
}

static enum ppn_error secure(struct job *job, bool encrypt, struct ppn_failure *why)
{
    enum ppn_error error = name_area(job, encrypt, why);
    if (error == PPN_OK)
        error = check_memory(job->swap, why);
    if (error == PPN_OK)
        error = read_table(&job->fstab, "/etc/fstab", why);
    if (error == PPN_OK)
        error = read_table(&job->crypttab, "/etc/crypttab", why);
    if (error != PPN_OK)
        return error;
    if (!run(job, SETUP_ARGV("/sbin/swapoff", "--", job->swap->path), 0)) {
        setup_show(&job->result.err, 3);
        return ppn_fail(why, PPN_ERROR_IO, "%.100s cannot be switched off, and stays as it was",
                        job->swap->path);
    }
    error = write_tables(job, why);
    if (error == PPN_OK && !(reload(job) && control(job, "start"))) {
        setup_show(&job->result.err, 3);
        error = ppn_fail(why, PPN_ERROR_IO,
                         "the changed swap does not start; journalctl -b says why. To do without "
                         "swap: sudo ppn setup --swap off");
    }
    if (error != PPN_OK)
        undo(job);
    return error;
}

/* The swap key is gone at the next boot, so a hibernated machine could not resume. */
static void forbid_hibernation(void)
{
    static const char text[] = "# Written by ppn setup: swap has a new key at each boot.\n"
                               "[Sleep]\nAllowHibernation=no\n";
    struct ppn_failure why;
    if ((!os_file_exists(SLEEP_FOLDER) && os_directory_make(SLEEP_FOLDER, 0755, &why) != PPN_OK) ||
        os_file_replace(SLEEP_FOLDER "/ppn-swap.conf", input_string(text), TABLE_MODE, &why) !=
            PPN_OK)
        (void)fprintf(stderr, "ppn setup: %s. Do not hibernate this machine.\n", why.text);
}

int setup_swap_secure(struct cli *cli, bool encrypt)
{
    static struct job job;
    struct host_swaps clear;
    struct ppn_failure why = {0};
    FILE *out = setup_out(cli);
    enum ppn_error error = PPN_OK;
    if (!host_swaps_unencrypted("", &clear))
        error = ppn_fail(&why, PPN_ERROR_IO, "/proc/swaps cannot be read");
    else if (clear.count == 0)
        (void)fputs("This machine has no unencrypted swap.\n", out);
    else
        error = check_tools(encrypt, &why);
    for (uint32_t i = 0; error == PPN_OK && i < clear.count; i++) {
        job.swap = &clear.areas[i];
        error = secure(&job, encrypt, &why);
        if (error != PPN_OK)
            break;
        if (encrypt)
            forbid_hibernation();
        (void)fprintf(out,
                      "The swap in %s is %s. This machine can no longer hibernate.\n"
                      "What was swapped out before may still be on the disk.\n",
                      job.swap->path, encrypt ? "encrypted, with a new key at each boot" : "off");
        if (!job.listed)
            (void)fputs("It was not in /etc/fstab. If another program turns it on at boot, disable "
                        "that; ppn doctor warns you if it returns.\n",
                        out);
    }
    job.swap = NULL;
    job.area.context = NULL;
    return error == PPN_OK ? CLI_OK : cli_admin_failed(cli, error, &why);
}
