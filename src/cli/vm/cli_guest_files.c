// SPDX-License-Identifier: ISC
#include "cli/vm/cli_guest_files.h"

#include <glob.h>
#include <limits.h>
#include <pwd.h>
#include <sodium.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "cli/common/cli.h"
#include "cli/common/cli_print.h"
#include "lib/input/ssh_key.h"
#include "lib/input/text.h"
#include "lib/input/user_data.h"
#include "lib/os/os_child.h"

enum { BAD_LINES_SHOWN_MAX = 10 };

/* One file of keys while it is read. */
struct source {
    const char *name;
    bool found; /* PPN found the file; the user did not name it */
    unsigned usable, bad, beyond_limit;
};

/* Prints a message about a line of the file, or with line 0 about the whole file. */
static void report(const char *path, uint32_t line, const char *verdict, const char *cause)
{
    char text[PATH_MAX], number[16] = "";
    if (line > 0)
        (void)snprintf(number, sizeof(number), ":%u", line);
    (void)snprintf(text, sizeof(text), "%s%s: %s%s",
                   strcmp(path, "-") == 0 ? "standard input" : path, number, verdict, cause);
    cli_clean(text);
    (void)fprintf(stderr, "ppn: %s\n", text);
}

static bool has_key(const json_t *keys, const struct input_ssh_key *key)
{
    for (size_t i = 0; i < json_array_size(keys); i++) {
        if (strncmp(json_string_value(json_array_get(keys, i)), key->text, key->key_size) == 0)
            return true;
    }
    return false;
}

static void add_key(struct source *source, const struct input_ssh_key *key, json_t *keys)
{
    struct ppn_failure why;
    source->usable++;
    if (has_key(keys, key))
        return;
    if (json_array_size(keys) == PPN_SSH_KEYS_MAX) {
        (void)ppn_fail(&why, PPN_ERROR_FULL, "a VM gets at most %d keys; %s", PPN_SSH_KEYS_MAX,
                       source->found ? "choose them with --ssh-key"
                                     : "put more into ssh_authorized_keys of --user-data");
        if (source->beyond_limit++ == 0)
            report(source->name, key->line, source->found ? "left out from here on: " : "",
                   why.text);
        return;
    }
    if (key->comment_cut) {
        (void)ppn_fail(&why, PPN_ERROR_TOO_BIG,
                       "the comment was cut: with it, a key has at most %d bytes",
                       PPN_SSH_KEY_TEXT_MAX);
        report(source->name, key->line, "", why.text);
    }
    if (key->comment_not_utf8)
        report(source->name, key->line, "the key's comment was left out: ",
               "it is not UTF-8; to keep it, save the file as UTF-8");
    (void)json_array_append_new(keys, json_string(key->text));
}

static void add_keys(struct source *source, struct ppn_slice text, json_t *keys)
{
    struct input_ssh_reader reader = {.rest = text};
    struct input_ssh_key key;
    struct ppn_failure why;
    if (input_ssh_is_private(text)) {
        source->bad++;
        report(
            source->name, 0, "this is a private key and was not sent; ",
            input_find(text, "PuTTY-") < text.size
                ? "give the public one, which PuTTYgen saves with \"Save public key\""
                : "give the public one, whose name ends in .pub, or create it with ssh-keygen -y");
        return;
    }
    for (enum ppn_error error;
         (error = input_ssh_next(&reader, &key, &why)) != PPN_ERROR_NOT_FOUND;) {
        /* A certificate is skipped silently, because its key is in the same folder. */
        bool certificate = source->found && error == PPN_ERROR_UNSUPPORTED;
        if (error == PPN_OK)
            add_key(source, &key, keys);
        else if (!certificate && ++source->bad <= BAD_LINES_SHOWN_MAX)
            report(source->name, key.line, "left out: ", why.text);
    }
    if (source->bad > BAD_LINES_SHOWN_MAX) {
        (void)ppn_fail(&why, PPN_ERROR_INVALID, "%u more lines", source->bad - BAD_LINES_SHOWN_MAX);
        report(source->name, 0, "left out: ", why.text);
    }
}

static void add_bytes(struct source *source, struct ppn_slice bytes, json_t *keys)
{
    struct ppn_failure why;
    size_t capacity = INPUT_TEXT_GROWTH * bytes.size + 1;
    struct ppn_writer text = ppn_writer(malloc(capacity), capacity);
    if (text.data == NULL) {
        report(source->name, 0, "left out: ", "out of memory");
        return;
    }
    if (input_text(bytes, &text, &why) == PPN_OK)
        add_keys(source, ppn_written(&text), keys);
    else
        report(source->name, 0, "left out: the file ", why.text);
    free(text.data);
}

static bool add_file(struct source *source, json_t *keys)
{
    char *bytes;
    size_t size;
    if (!cli_read_file(source->name, INPUT_SSH_FILE_MAX, &bytes, &size))
        return false;
    add_bytes(source, ppn_slice(bytes, size), keys);
    free(bytes);
    return true;
}

int cli_keys_of_file(const char *path, json_t *keys)
{
    struct source source = {.name = path};
    if (!add_file(&source, keys))
        return CLI_FAILED;
    if (source.usable == 0)
        report(path, 0, "", "there is no public key in it that a VM can use");
    return source.usable == 0 || source.beyond_limit > 0 ? CLI_USAGE : CLI_OK;
}

static const char *user_home(void)
{
    const char *caller = getuid() == 0 ? getenv("SUDO_USER") : NULL;
    const struct passwd *person = caller != NULL ? getpwnam(caller) : NULL;
    return person != NULL ? person->pw_dir : getenv("HOME");
}

static void add_folder(const char *home, json_t *keys)
{
    char pattern[PATH_MAX];
    glob_t found = {0};
    int size = snprintf(pattern, sizeof(pattern), "%s/.ssh/*.pub", home);
    if (size < 0 || size >= PATH_MAX || glob(pattern, 0, NULL, &found) != 0)
        return;
    for (int round = 0; round < 2; round++) {
        for (size_t i = 0; i < found.gl_pathc; i++) {
            struct source source = {.name = found.gl_pathv[i], .found = true};
            struct stat about;
            bool usual = strncmp(strrchr(source.name, '/'), "/id_", strlen("/id_")) == 0;
            /* Only regular files are read, because a pipe would block. */
            if (usual == (round == 0) && (stat(source.name, &about) != 0 || S_ISREG(about.st_mode)))
                (void)add_file(&source, keys);
        }
    }
    globfree(&found);
}

static void add_agent(json_t *keys)
{
    struct source source = {.name = "ssh-add -L", .found = true};
    struct os_child_config config = {.argv = (const char *const[]){"ssh-add", "-L", NULL},
                                     .output_max = INPUT_SSH_FILE_MAX,
                                     .foreground = true};
    struct os_child_result listed;
    /* If ssh-add fails, its output only says that it has no keys. */
    if (os_child_run_sync(&config, &listed, NULL) == PPN_OK && os_child_ok(&listed))
        add_bytes(&source, listed.out, keys);
    os_child_result_free(&listed);
}

void cli_keys_of_person(json_t *keys)
{
    const char *home = user_home();
    if (home != NULL)
        add_folder(home, keys);
    if (getenv("SSH_AUTH_SOCK") != NULL)
        add_agent(keys);
}

int cli_user_data(const char *path, const char **earlier, json_t *body)
{
    static struct input_user_data data;
    static char text[sodium_base64_ENCODED_LEN(PPN_USER_DATA_MAX, sodium_base64_VARIANT_ORIGINAL)];
    struct ppn_failure why;
    char *bytes;
    size_t size;
    if (!cli_read_file(path, INPUT_USER_DATA_FILE_MAX, &bytes, &size))
        return CLI_FAILED;
    enum ppn_error error = input_user_data(ppn_slice(bytes, size), &data, &why);
    free(bytes);
    if (error != PPN_OK) {
        report(path, data.line, "", why.text);
        return error == PPN_ERROR_INVALID ? CLI_USAGE : CLI_FAILED;
    }
    if (data.note.text[0] != '\0')
        report(path, data.line, "", data.note.text);
    if (*earlier != NULL)
        report(*earlier, 0, "left out: ",
               "only the last --user-data applies; merge the files, or use cloud-init devel "
               "make-mime");
    *earlier = path;
    (void)sodium_bin2base64(text, sizeof(text), data.bytes, data.size,
                            sodium_base64_VARIANT_ORIGINAL);
    return json_object_set_new(body, "user_data_base64", json_string(text)) == 0 ? CLI_OK
                                                                                 : CLI_FAILED;
}
