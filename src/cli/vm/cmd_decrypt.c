// SPDX-License-Identifier: ISC
/* Creates an unencrypted export or disk from an encrypted VM, using only the recovery phrase. The
 * disk is written directly into the tar, so no temporary space is needed. The disk's size and
 * checksum are known only at the end, so the manifest that precedes it has a fixed size and is
 * padded with spaces. */

#include <errno.h>
#include <libgen.h>
#include <openssl/evp.h>
#include <sodium.h>
#include <stdlib.h>
#include <unistd.h>

#include "cli/image/big_file.h"
#include "cli/image/image_stream.h"
#include "cli/sign/cli_phrase.h"
#include "cli/vm/decrypt_disk.h"
#include "lib/model/vm_fields.h"
#include "lib/os/os_process.h"
#include "vm/qemu/vm_tpm_recode.h"

enum {
    DISK_START = VM_MANIFEST_TEXT_MAX,
    MANIFEST_BYTES = DISK_START - (2 * EXPORT_BLOCK),
    READ_BYTES = 256 * 1024
};

struct decrypt {
    struct cli *cli;
    struct decrypt_source source;
    struct export_file out;
    bool disk_only;
    struct vm_key key;
    struct vm_manifest manifest; /* describes the output */
    uint64_t size;
};

static bool cannot_write(struct decrypt *decrypt, int number)
{
    return DISK_FAIL(&decrypt->source.file.work, "cannot write %.200s: %s", decrypt->out.path,
                     strerror(number));
}

static bool write_at(struct decrypt *decrypt, uint64_t offset, const void *bytes, size_t size)
{
    errno = ENOSPC;
    return pwrite(decrypt->out.fd, bytes, size, (off_t)offset) == (ssize_t)size ||
           cannot_write(decrypt, errno);
}

/* ---- the export ---- */

static bool write_header(struct decrypt *decrypt, uint64_t start, const char *name, uint64_t size)
{
    char header[EXPORT_BLOCK];
    (void)export_tar_header(name, 0600, size, header);
    return write_at(decrypt, start - EXPORT_BLOCK, header, sizeof(header));
}

/* Adds the tar header and the manifest's checksum for the file that was written at `start`. */
static bool add_entry(struct decrypt *decrypt, enum vm_manifest_file file, uint64_t start,
                      uint64_t size)
{
    static uint8_t bytes[READ_BYTES];
    EVP_MD_CTX *sha = EVP_MD_CTX_new();
    bool ok = sha != NULL && EVP_DigestInit_ex(sha, EVP_sha256(), NULL) == 1;
    for (uint64_t at = 0; ok && at < size; at += READ_BYTES) {
        size_t piece = size - at < READ_BYTES ? (size_t)(size - at) : READ_BYTES;
        ok = pread(decrypt->out.fd, bytes, piece, (off_t)(start + at)) == (ssize_t)piece &&
             EVP_DigestUpdate(sha, bytes, piece) == 1;
        if (file == VM_MANIFEST_DISK && !decrypt->cli->json)
            cli_progress_bytes(&decrypt->source.file.work.progress, at + piece, size,
                               "Computing the checksum");
    }
    ok = ok && EVP_DigestFinal_ex(sha, decrypt->manifest.hashes[file].bytes, NULL) == 1;
    EVP_MD_CTX_free(sha);
    decrypt->manifest.sizes[file] = size;
    decrypt->size = start + ((size + EXPORT_BLOCK - 1) / EXPORT_BLOCK * EXPORT_BLOCK);
    return ok ? write_header(decrypt, start, vm_manifest_file_name(file), size)
              : cannot_write(decrypt, EIO);
}

static bool write_manifest(struct decrypt *decrypt)
{
    static char text[MANIFEST_BYTES];
    json_t *object = vm_manifest_to_json(&decrypt->manifest);
    memset(text, ' ', sizeof(text));
    size_t size = json_dumpb(object, text, sizeof(text), JSON_INDENT(2));
    json_decref(object);
    if (size == 0 || size >= sizeof(text))
        return cannot_write(decrypt, ENOMEM);
    text[sizeof(text) - 1] = '\n';
    return write_header(decrypt, EXPORT_BLOCK, VM_MANIFEST_NAME, sizeof(text)) &&
           write_at(decrypt, EXPORT_BLOCK, text, sizeof(text));
}

static bool finish_export(struct decrypt *decrypt)
{
    static const uint8_t end[2 * EXPORT_BLOCK];
    const struct decrypt_source *source = &decrypt->source;
    struct ppn_vm_config *config = &decrypt->manifest.config;
    decrypt->manifest.original_id = source->file.manifest.original_id;
    decrypt->manifest.no_cloud_init = source->file.manifest.no_cloud_init;
    *config = source->file.manifest.config;
    ppn_vm_config_resolved(config);
    vm_config_of_copy(config);
    config->demand.encrypted = config->demand.sealed = false;
    config->lock = (struct ppn_vm_lock){0};
    memset(config->layout_tag, 0, sizeof(config->layout_tag));
    bool ok = add_entry(decrypt, VM_MANIFEST_DISK, DISK_START, decrypt->size - DISK_START);
    for (enum vm_firmware_state kind = 0; ok && kind < VM_FIRMWARE_STATES; kind++) {
        uint64_t start = decrypt->size + EXPORT_BLOCK;
        if (source->firmware[kind] != NULL && vm_firmware_state_wanted(kind, &config->demand))
            ok = write_at(decrypt, start, source->firmware[kind], source->firmware_sizes[kind]) &&
                 add_entry(decrypt, VM_MANIFEST_FIRMWARE + kind, start,
                           source->firmware_sizes[kind]);
    }
    ok = ok && write_at(decrypt, decrypt->size, end, sizeof(end)) && write_manifest(decrypt);
    decrypt->size += sizeof(end);
    return ok;
}

/* swtpm works only in a folder, so it gets one in memory. */
static bool decrypt_tpm(struct decrypt *decrypt)
{
    struct decrypt_source *source = &decrypt->source;
    struct ppn_failure failure = {.code = PPN_ERROR_IO, .text = "it is missing or cut off"};
    uint8_t *ciphertext = source->firmware[VM_FIRMWARE_STATE_TPM], *clear = NULL;
    size_t size = 0;
    if (decrypt->disk_only || !source->file.manifest.config.demand.tpm)
        return true;
    if (ciphertext != NULL)
        failure.code = vm_tpm_recode(
            "/dev/shm", ppn_slice(ciphertext, source->firmware_sizes[VM_FIRMWARE_STATE_TPM]),
            &decrypt->key, NULL, &clear, &size, &failure);
    if (failure.code != PPN_OK)
        return DISK_FAIL(&source->file.work,
                         "its TPM state cannot be decrypted: %s. For the disk alone, give an "
                         "output that ends in .qcow2",
                         failure.text);
    free(ciphertext);
    source->firmware[VM_FIRMWARE_STATE_TPM] = clear;
    source->firmware_sizes[VM_FIRMWARE_STATE_TPM] = size;
    return true;
}

static bool write_output(struct decrypt *decrypt)
{
    struct decrypt_source *source = &decrypt->source;
    struct stat about;
    if (!decrypt_tpm(decrypt) ||
        (source->is_export && !import_file_verify_checksums(&source->file)) ||
        !decrypt_disk(source, &decrypt->key, &decrypt->out, decrypt->disk_only ? 0 : DISK_START) ||
        !decrypt_source_unchanged(source))
        return false;
    if (fstat(decrypt->out.fd, &about) != 0)
        return cannot_write(decrypt, errno);
    decrypt->size = (uint64_t)about.st_size;
    if (!decrypt->disk_only && !finish_export(decrypt))
        return false;
    int number = export_file_finish(&decrypt->out);
    return number == 0 || cannot_write(decrypt, number);
}

/* ---- the command ---- */

static int refuse(const struct decrypt *decrypt, enum ppn_error error)
{
    cli_image_error_line(decrypt->cli, error, decrypt->source.file.work.said);
    return error == PPN_ERROR_UNAUTHORIZED ? CLI_REFUSED : CLI_FAILED;
}

static int open_key(struct decrypt *decrypt)
{
    struct disk_work *work = &decrypt->source.file.work;
    static struct cli_phrase phrase;
    (void)os_process_lock_memory(&phrase, sizeof(phrase));
    (void)os_process_lock_memory(&decrypt->key, sizeof(decrypt->key));
    int code = cli_phrase_ask(decrypt->cli, &phrase);
    if (code != CLI_OK)
        return code;
    const struct ppn_vm_lock *lock = &decrypt->source.file.manifest.config.lock;
    enum ppn_error error = vm_key_unlock(
        lock, ppn_vm_lock_sealed(lock) ? &phrase.sealing : &phrase.secret, &decrypt->key, NULL);
    sodium_memzero(&phrase, sizeof(phrase));
    if (error == PPN_OK)
        return CLI_OK;
    disk_report(work, "%s",
                error == PPN_ERROR_UNAUTHORIZED
                    ? "this recovery phrase belongs to another pool; use the phrase of the pool "
                      "that the VM came from"
                    : "the recovery phrase is correct, but the VM's wrapped key is damaged; try "
                      "another export or replica");
    return refuse(decrypt, error);
}

static void report(const struct decrypt *decrypt)
{
    const char *name = decrypt->source.file.manifest.config.name;
    char size[CLI_TEXT_MAX];
    cli_size_text(decrypt->size, size);
    if (decrypt->cli->json)
        cli_print_json(json_pack("{s:i, s:s, s:s, s:I}", "schema", API_SCHEMA, "name", name, "kind",
                                 decrypt->disk_only ? "disk" : "export", "size_bytes",
                                 (json_int_t)decrypt->size));
    else
        (void)printf("%s is in %s (%s), unencrypted. You can use it with %s.\n", name,
                     decrypt->out.path, size,
                     decrypt->disk_only ? "QEMU or ppn image add" : "ppn import");
}

/* Only warns, because snapshots, overlays and zeros make the source larger than the output. */
static void announce_space(const struct decrypt *decrypt)
{
    const struct decrypt_source *source = &decrypt->source;
    const struct ppn_vm_config *config = &source->file.manifest.config;
    char needed[CLI_TEXT_MAX], left[CLI_TEXT_MAX];
    uint64_t bytes = 0, available = cli_file_free_space(decrypt->out.fd);
    for (uint32_t i = 0; i < source->layer_count; i++) {
        struct stat about;
        uint64_t size = source->layers[i].size;
        uint64_t used =
            fstat(source->layers[i].fd, &about) == 0 ? (uint64_t)about.st_blocks * 512 : size;
        bytes += used < size ? used : size;
    }
    uint64_t most = ppn_vm_file_bytes(config, ppn_vm_disk_rounded(config));
    bytes = bytes < most ? bytes : most;
    cli_size_text(bytes, needed);
    cli_size_text(available, left);
    (void)fprintf(stderr, "It needs up to about %s, and its disk has %s available.%s\n", needed,
                  left,
                  bytes > available ? " It may not fit; consider a file on another disk." : "");
}

static int decrypt_vm(struct decrypt *decrypt)
{
    struct disk_work *work = &decrypt->source.file.work;
    if (!decrypt_source_open(&decrypt->source))
        return refuse(decrypt, PPN_ERROR_INVALID);
    int number = export_file_create(&decrypt->out);
    if (number != 0 && !cannot_write(decrypt, number))
        return refuse(decrypt, PPN_ERROR_IO);
    (void)fprintf(stderr,
                  "Warning: %s will contain the unencrypted disk of %s, and deleting the file does "
                  "not wipe it. Do not do this on a rented machine.\n",
                  decrypt->out.path, decrypt->source.file.manifest.config.name);
    if (ppn_config_sealed(&decrypt->source.file.manifest.config))
        (void)fputs("It is sealed. Whoever controls this machine gets the recovery phrase when you "
                    "enter it, and can then read all sealed VMs.\n",
                    stderr);
    announce_space(decrypt);
    int code = open_key(decrypt);
    if (code == CLI_OK && !write_output(decrypt))
        code = refuse(decrypt, PPN_ERROR_IO);
    cli_progress_clear(&work->progress);
    if (code == CLI_OK)
        report(decrypt);
    return code;
}

static int check_output(struct cli *cli, const char *source, const char *path)
{
    struct stat about, folder;
    char copy[PATH_MAX];
    size_t length = strlen(path);
    if (length == 0 || strcmp(path, "-") == 0 || path[length - 1] == '/')
        return cli_usage(cli, "give the name of a file, such as web.ppnvm");
    if (lstat(path, &about) == 0)
        return cli_usage(cli, "%s exists, and is never overwritten; give a new name", path);
    (void)snprintf(copy, sizeof(copy), "%s", path);
    if (stat(source, &about) == 0 && stat(dirname(copy), &folder) == 0 &&
        about.st_dev == folder.st_dev && about.st_ino == folder.st_ino)
        return cli_usage(cli, "the output must be outside %s", source);
    return CLI_OK;
}

static int run(struct cli *cli)
{
    static struct decrypt decrypt;
    const char *path = cli->args[1], *suffix = strrchr(path, '.');
    int code = check_output(cli, cli->args[0], path);
    if (code != CLI_OK)
        return code;
    os_process_harden();
    decrypt = (struct decrypt){.cli = cli,
                               .source.file.work = {.source = cli->args[0], .progress.cli = cli},
                               .out = {.path = path, .fd = -1},
                               .disk_only = suffix != NULL && strcasecmp(suffix, ".qcow2") == 0};
    code = decrypt_vm(&decrypt);
    sodium_memzero(&decrypt.key, sizeof(decrypt.key));
    export_file_close(&decrypt.out);
    decrypt_source_close(&decrypt.source);
    return cli_finish(code);
}

static const struct cli_option options[] = {
    {"SOURCE", .help = "the folder of a VM or a replica, or a file written by ppn export"},
    {"OUTPUT", .help = "the file to create, for use with ppn import; if its name ends in .qcow2, "
                       "it contains only the disk"},
    {0}};

CLI_COMMAND(cli_decrypt, "decrypt", "SOURCE OUTPUT",
            "Decrypts a VM to a file, using only the recovery phrase", .run = run,
            .options = options, .arguments = {2, 2, ":files|:files"},
            .examples = "ppn decrypt web.ppnvm web-plain.ppnvm\n"
                        "ppn decrypt /mnt/var/lib/ppn/vms/ID web.qcow2\n");
