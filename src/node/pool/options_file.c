// SPDX-License-Identifier: ISC
#include "node/pool/options_file.h"

#include <errno.h>
#include <limits.h>
#include <sodium.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include "lib/base/step.h"
#include "lib/input/text.h"
#include "pool/admission/token.h"

static enum ppn_error read_stream(FILE *stream, const char *path, size_t max,
                                  struct node_options_file *file, struct ppn_failure *failure)
{
    struct stat about;
    file->regular = fstat(fileno(stream), &about) == 0 && S_ISREG(about.st_mode);
    file->bytes = malloc(max + 1);
    file->size = file->bytes != NULL ? fread(file->bytes, 1, max + 1, stream) : 0;
    if (file->bytes == NULL)
        return ppn_fail(failure, PPN_ERROR_NO_MEMORY, "out of memory");
    if (file->size <= max)
        return PPN_OK;
    free(file->bytes);
    file->bytes = NULL;
    return ppn_fail(failure, PPN_ERROR_TOO_BIG,
                    "%s is larger than the limit of %zu KiB; is it the right file?", path,
                    max / 1024);
}

enum ppn_error node_options_file_read(const char *path, size_t max, struct node_options_file *file,
                                      struct ppn_failure *failure)
{
    *file = (struct node_options_file){0};
    FILE *stream = fopen(path, "re");
    if (stream == NULL) {
        int cause = errno;
        (void)ppn_fail(failure, PPN_ERROR_NOT_FOUND, "cannot read %s: %s", path, strerror(cause));
        errno = cause;
        return PPN_ERROR_NOT_FOUND;
    }
    enum ppn_error error = read_stream(stream, path, max, file, failure);
    (void)fclose(stream);
    return error;
}

static bool may_exist(struct ppn_slice path)
{
    char text[PATH_MAX];
    struct stat about;
    return input_copy(text, sizeof(text), path) &&
           (lstat(text, &about) == 0 ||
            (errno != ENOENT && errno != ENOTDIR && errno != ENAMETOOLONG));
}

bool node_options_path_as_written(const struct input_setting *setting)
{
    struct ppn_slice path = setting->written;
    bool invite = ppn_slice_equal(setting->key, input_string("token")) && input_begins(path, "@");
    if (ppn_slice_equal(path, setting->value) ||
        !(invite || ppn_slice_equal(setting->key, input_string("state-dir")) ||
          ppn_slice_equal(setting->key, input_string("runtime-dir")) ||
          ppn_slice_equal(setting->key, input_string("socket"))))
        return false;
    /* In "/mnt/disk #2/ppn", the folder "disk #2" is enough to show that this is not a comment. */
    if (path.data == setting->value.data)
        path.size = setting->value.size + input_find(input_after(path, setting->value.size), "/");
    return may_exist(input_after(path, invite ? 1 : 0));
}

bool node_options_has_node(const char *state_dir)
{
    char path[PATH_MAX];
    (void)snprintf(path, sizeof(path), "%s/keys", state_dir);
    return may_exist(input_string(path));
}

static enum ppn_error check_invite(const char *invite, struct ppn_failure *failure)
{
    struct admission_token token;
    enum ppn_error error = admission_token_parse(invite, &token, failure);
    sodium_memzero(&token, sizeof(token));
    return error;
}

/* `stream` is the file if it is already open, and otherwise NULL. */
static enum ppn_error invite_of_file(const char *path, FILE *stream, char *invite,
                                     struct ppn_failure *failure)
{
    struct node_options_file file;
    struct ppn_failure cause = {0};
    uint32_t line = 0;
    enum ppn_error error = stream != NULL
                               ? read_stream(stream, path, INPUT_INVITE_FILE_MAX, &file, &cause)
                               : node_options_file_read(path, INPUT_INVITE_FILE_MAX, &file, &cause);
    if (error != PPN_OK)
        return ppn_fail(failure, error, "token: %s", cause.text);
    size_t capacity = (size_t)INPUT_TEXT_GROWTH * INPUT_INVITE_FILE_MAX;
    struct ppn_writer text = ppn_writer(malloc(capacity), capacity);
    error = ppn_fail(&cause, PPN_ERROR_NO_MEMORY, "cannot be read: out of memory");
    if (text.data != NULL) {
        error = input_text(ppn_slice(file.bytes, file.size), &text, &cause);
        if (error == PPN_OK)
            error = input_invite(ppn_written(&text), check_invite, invite, &line, &cause);
        sodium_memzero(text.data, capacity);
    }
    sodium_memzero(file.bytes, file.size);
    free(file.bytes);
    free(text.data);
    if (error == PPN_OK)
        return PPN_OK;
    if (line == 0)
        return ppn_fail(failure, PPN_ERROR_INVALID, "token: %s %s", path, cause.text);
    return ppn_fail(failure, error, "token: %s:%u: %s", path, line, cause.text);
}

enum ppn_error node_options_invite(const char *token, char invite[static INPUT_INVITE_MAX + 1],
                                   struct ppn_failure *failure)
{
    uint32_t line;
    if (token[0] == '@')
        return invite_of_file(token + 1, NULL, invite, failure);
    enum ppn_error error = input_invite(input_string(token), check_invite, invite, &line, failure);
    if (error == PPN_ERROR_NOT_FOUND)
        return ppn_fail_with(failure, PPN_ERROR_INVALID, PPN_NEXT(INVITE),
                             "this is not a token: give what \"{next}\" printed, starting with "
                             "ppn1-, or @FILE for a file that contains it");
    return error;
}

enum ppn_error node_options_invite_piped(char invite[static INPUT_INVITE_MAX + 1],
                                         struct ppn_failure *failure)
{
    return invite_of_file("standard input", stdin, invite, failure);
}
