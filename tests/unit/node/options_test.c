// SPDX-License-Identifier: ISC
#include <criterion/criterion.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "pool/admission/token.h"
#include "node/pool/options.h"
#include "daemon/ports.h"

enum { ARGUMENTS_MAX = 40 };

static struct node_options options;
static struct ppn_failure failure;

static const char empty_file[] = "/dev/null";

/* A NULL-terminated list; --config is put in front, so that a file of this machine says nothing. */
static enum ppn_error parse(const char *config, const char *const *arguments)
{
    char *argv[ARGUMENTS_MAX + 4] = {"ppn-node", "--config", (char *)config};
    int argc = 3;
    failure = (struct ppn_failure){0};
    for (; *arguments != NULL; arguments++) {
        cr_assert_lt(argc, ARGUMENTS_MAX + 3);
        argv[argc++] = (char *)*arguments;
    }
    return node_options_parse(argc, argv, &options, &failure);
}

#define PARSE(...) parse(empty_file, (const char *const[]){__VA_ARGS__, NULL})

static enum ppn_error set(const char *key, const char *value)
{
    memset(&options, 0, sizeof(options));
    failure = (struct ppn_failure){0};
    return node_options_set(&options, key, value, &failure);
}

static void write_file(char path[static 32], const char *text)
{
    (void)snprintf(path, 32, "/tmp/ppn-options-XXXXXX");
    int fd = mkstemp(path);
    cr_assert_geq(fd, 0);
    cr_assert_eq(write(fd, text, strlen(text)), (ssize_t)strlen(text));
    cr_assert_eq(close(fd), 0);
}

Test(options, an_abbreviation_must_be_unique)
{
    cr_assert_eq(PARSE("--mes", "plain"), PPN_OK, "%s", failure.text);
    cr_expect_eq(options.mesh, NODE_MESH_PLAIN);
    cr_expect_eq(PARSE("--m", "plain"), PPN_ERROR_INVALID);
}

Test(options, defaults)
{
    cr_assert_eq(parse(empty_file, (const char *const[]){NULL}), PPN_OK, "%s", failure.text);
    cr_expect_str_eq(options.state_dir, "/var/lib/ppn");
    cr_expect_str_eq(options.socket, "/run/ppn/ppn.sock");
    cr_expect_str_eq(options.interface, "ppn0");
    cr_expect_eq(options.listen.port, PPN_PORT_PUBLIC);
    cr_expect_str_empty(options.listen.host);
    cr_expect_eq(options.log_level, PPN_LOG_INFO);
    cr_expect_eq(options.mesh, NODE_MESH_AUTO);
    cr_expect_eq(options.memory_reserve_bytes, 0);
    cr_expect_str_empty(options.found);
    cr_expect_str_empty(options.name);
    cr_expect_str_empty(options.token);
    cr_expect_str_empty(options.config, "a device is no file to write into");
    cr_expect_eq(options.seed_count + options.advertise_count + options.label_count, 0);
    cr_expect_not(options.check_config || options.help || options.version);
}

Test(options, every_option_reaches_its_field)
{
    cr_assert_eq(PARSE("--seed", "a.example", "--seed", "203.0.113.7:7000", "--token", "abc",
                       "--name", "ant", "--state-dir", "/s", "--socket", "/s/sock", "--listen",
                       "7777", "--advertise", "[2001:db8::1]:7778", "--interface", "mesh1",
                       "--mesh", "userspace", "--open", "445", "--open", "8080", "--label",
                       "disk=ssd", "--label", "room=", "--memory-reserve", "512M", "--log-level",
                       "debug", "--check-config"),
                 PPN_OK, "%s", failure.text);
    cr_expect_eq(options.seed_count, 2);
    cr_expect_str_eq(options.seeds[0].host, "a.example");
    cr_expect_eq(options.seeds[0].port, 0);
    cr_expect_str_eq(options.seeds[1].host, "203.0.113.7");
    cr_expect_eq(options.seeds[1].port, 7000);
    cr_expect_str_eq(options.token, "abc");
    cr_expect_str_eq(options.name, "ant");
    cr_expect_str_eq(options.state_dir, "/s");
    cr_expect_str_eq(options.socket, "/s/sock");
    cr_expect_eq(options.listen.port, 7777);
    cr_expect_eq(options.advertise_count, 1);
    cr_expect_str_eq(options.advertise[0].host, "2001:db8::1");
    cr_expect_eq(options.advertise[0].port, 7778);
    cr_expect_str_eq(options.interface, "mesh1");
    cr_expect_eq(options.mesh, NODE_MESH_USERSPACE);
    cr_expect_eq(options.open_count, 2);
    cr_expect_eq(options.open[1], 8080);
    cr_expect_eq(options.label_count, 2);
    cr_expect_str_eq(options.labels[0].key, "disk");
    cr_expect_str_eq(options.labels[0].value, "ssd");
    cr_expect_str_empty(options.labels[1].value);
    cr_expect_eq(options.memory_reserve_bytes, 512ULL << 20);
    cr_expect_eq(options.log_level, PPN_LOG_DEBUG);
    cr_expect(options.check_config);
    cr_assert_eq(PARSE("--found", "office"), PPN_OK);
    cr_expect_str_eq(options.found, "office");
    cr_expect_eq(options.seed_count, 0, "nothing is left of the parsing before");
}

Test(options, help_and_version_look_at_nothing_else)
{
    cr_assert_eq(parse("/nonexistent/file", (const char *const[]){"--help", NULL}), PPN_OK);
    cr_expect(options.help);
    cr_assert_eq(PARSE("--version", "--mesh", "nonsense"), PPN_OK);
    cr_expect(options.version);
}

Test(options, standard_names_and_older_names_set_the_same_settings)
{
    static const char *const names[][3] = {{"--create-pool", "--replicas", "--replica-grace"},
                                           {"--found", "--copies", "--copy-grace"}};

    for (size_t i = 0; i < sizeof(names) / sizeof(names[0]); i++) {
        cr_assert_eq(PARSE(names[i][0], "home", names[i][1], "no", names[i][2], "2m"), PPN_OK, "%s",
                     failure.text);
        cr_expect_str_eq(options.found, "home");
        cr_expect_not(options.copies);
        cr_expect_eq(options.copy_grace_s, 120);
    }
}

Test(options, usage_names_every_option)
{
    static const char *const names[] = {
        "found",        "seed",      "token",   "name",   "state-dir",      "socket",     "listen",
        "advertise",    "interface", "mesh",    "label",  "memory-reserve", "log-level",  "config",
        "check-config", "help",      "version", "rejoin", "guard-ports",    "free-ports", "open"};
    char word[32];
    for (size_t i = 0; i < sizeof(names) / sizeof(names[0]); i++) {
        (void)snprintf(word, sizeof(word), "--%s", names[i]);
        cr_expect_not_null(strstr(node_options_usage(), word), "%s", word);
    }
}

Test(options, command_lines_that_are_wrong)
{
    static const struct {
        const char *arguments[5];
        const char *says;
    } cases[] = {
        {{"--nonsense"}, "--nonsense"},
        {{"--name"}, "--name"},
        {{"-x"}, "-x"},
        {{"stray"}, "stray"},
        {{"--name", "ant", "stray"}, "stray"},
        {{"--found", "office", "--seed", "a"}, "choose"},
        {{"--seed", "a", "--found", "office"}, "choose"},
        {{"--found", "office", "--token", "abc"}, "choose"},
        {{"--name", "Ant"}, "--name: 'Ant'"},
        {{"--mesh", "magic"}, "'magic'"},
        {{"--open", "445,80"}, "--open: '445,80'"},
        {{"--help=yes"}, "--help=yes"},
    };
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        enum ppn_error error = parse(empty_file, cases[i].arguments);
        cr_expect_eq(error, PPN_ERROR_INVALID, "%s", cases[i].arguments[0]);
        cr_expect_not_null(strstr(failure.text, cases[i].says), "%s: %s", cases[i].says,
                           failure.text);
    }
}

Test(options, hosts)
{
    static const struct {
        const char *text, *host;
        int port; /* -1: refused */
    } cases[] = {
        {"a", "a", 0},
        {"a.example:1", "a.example", 1},
        {"192.0.2.1:65535", "192.0.2.1", 65535},
        {"2001:db8::1", "2001:db8::1", 0},
        {"[2001:db8::1]", "2001:db8::1", 0},
        {"[2001:db8::1]:9", "2001:db8::1", 9},
        {"fe80::1%eth0", "fe80::1%eth0", 0},
        {"a:0", NULL, -1},
        {"a:65536", NULL, -1},
        {"a:", NULL, -1},
        {"a:12x", NULL, -1},
        {":7", NULL, -1},
        {"", NULL, -1},
        {"[]", NULL, -1},
        {"[::1", NULL, -1},
        {"[::1]7", NULL, -1},
        {"-a", NULL, -1},
        {"a b", NULL, -1},
        {"a;b", NULL, -1},
        {"a/b", NULL, -1},
        {"http://a", NULL, -1},
    };
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        enum ppn_error error = set("seed", cases[i].text);
        cr_expect_eq(error, cases[i].port < 0 ? PPN_ERROR_INVALID : PPN_OK, "'%s': %s",
                     cases[i].text, failure.text);
        cr_expect_eq(options.seed_count, cases[i].port < 0 ? 0 : 1, "'%s'", cases[i].text);
        if (cases[i].port >= 0) {
            cr_expect_str_eq(options.seeds[0].host, cases[i].host);
            cr_expect_eq(options.seeds[0].port, cases[i].port, "'%s'", cases[i].text);
        }
    }
    char longest[NODE_HOST_MAX + 32];
    memset(longest, 'a', sizeof(longest));
    longest[NODE_HOST_MAX + 1] = '\0';
    cr_expect_eq(set("seed", longest), PPN_ERROR_INVALID);
    longest[NODE_HOST_MAX] = '\0';
    cr_expect_eq(set("seed", longest), PPN_OK);
}

Test(options, listening)
{
    cr_expect_eq(set("listen", "1"), PPN_OK);
    cr_expect_eq(options.listen.port, 1);
    cr_expect_eq(set("listen", "192.0.2.1:5"), PPN_OK);
    cr_expect_str_eq(options.listen.host, "192.0.2.1");
    cr_expect_eq(set("listen", "[::1]:6"), PPN_OK);
    cr_expect_eq(options.listen.port, 6);
    static const char *const wrong[] = {"", "0", "65536", "192.0.2.1", "::1", "a:b"};
    for (size_t i = 0; i < sizeof(wrong) / sizeof(wrong[0]); i++)
        cr_expect_eq(set("listen", wrong[i]), PPN_ERROR_INVALID, "'%s'", wrong[i]);
}

Test(options, sizes)
{
    static const struct {
        const char *text;
        bool valid;
        uint64_t bytes;
    } cases[] = {
        {"0", true, 0},
        {"1048576", true, 1048576},
        {"1K", true, 1024},
        {"512M", true, 512ULL << 20},
        {"2G", true, 2ULL << 30},
        {"1T", true, 1ULL << 40},
        {"16777215T", true, 16777215ULL << 40},
        {"16777216T", false, 0},
        {"99999999999999999999", false, 0},
        {"", false, 0},
        {"M", false, 0},
        {"-1", false, 0},
        {"2048", true, 2048},
        {"2GB", true, 2ULL << 30},
        {"1.5 g", true, 3ULL << 29},
        {"0x10", false, 0},
    };
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        enum ppn_error error = set("memory-reserve", cases[i].text);
        cr_expect_eq(error, cases[i].valid ? PPN_OK : PPN_ERROR_INVALID, "'%s'", cases[i].text);
        cr_expect_eq(options.memory_reserve_bytes, cases[i].bytes, "'%s'", cases[i].text);
    }
}

Test(options, labels)
{
    static const char *const good[] = {"a=b", "a=", "gpu-1=rtx-4090", "a=b:c/d_e.f"};
    static const char *const wrong[] = {"",      "a",     "=b",      "A=b",       "a_b=c",
                                        "a=b c", "a=b=c", "a=\"b\"", "a=\x1b[0m", "a=b,c"};
    for (size_t i = 0; i < sizeof(good) / sizeof(good[0]); i++)
        cr_expect_eq(set("label", good[i]), PPN_OK, "'%s': %s", good[i], failure.text);
    for (size_t i = 0; i < sizeof(wrong) / sizeof(wrong[0]); i++)
        cr_expect_eq(set("label", wrong[i]), PPN_ERROR_INVALID, "'%s'", wrong[i]);
    char text[2 * PPN_NAME_MAX];
    memset(text, 'a', sizeof(text));
    (void)snprintf(text + PPN_NAME_MAX, 3, "=b");
    cr_expect_eq(set("label", text), PPN_OK);
    memset(text, 'a', sizeof(text));
    (void)snprintf(text + PPN_NAME_MAX + 1, 3, "=b");
    cr_expect_eq(set("label", text), PPN_ERROR_INVALID);
}

Test(options, words_and_texts)
{
    static const struct {
        const char *key, *value;
        bool valid;
    } cases[] = {
        {"mesh", "auto", true},
        {"mesh", "kernel", true},
        {"mesh", "userspace", true},
        {"mesh", "plain", true},
        {"mesh", "", false},
        {"mesh", "Auto", false},
        {"log-level", "debug", true},
        {"log-level", "info", true},
        {"log-level", "warn", true},
        {"log-level", "error", true},
        {"log-level", "loud", false},
        {"found", "office", true},
        {"found", "my office", false},
        {"found", "", false},
        {"name", "a-1", true},
        {"name", "-a", false},
        {"name", "a-", false},
        {"name", "a.b", false},
        {"state-dir", "", false},
        {"socket", "", false},
        {"interface", "", false},
        {"interface", "ppn0", true},
        {"interface", "fifteen-letters", true},
        {"interface", "sixteen-letters-", false},
        {"config", "/x", false},
        {"help", "", false},
        {"Name", "a", false},
        {"", "a", false},
    };
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++)
        cr_expect_eq(set(cases[i].key, cases[i].value), cases[i].valid ? PPN_OK : PPN_ERROR_INVALID,
                     "%s=%s: %s", cases[i].key, cases[i].value, failure.text);
}

Test(options, lists_have_an_end)
{
    static const struct {
        const char *key, *value;
        uint32_t most;
    } cases[] = {
        {"seed", "a", PPN_SEEDS_MAX},
        {"advertise", "192.0.2.1", PPN_ENDPOINTS_MAX},
        {"label", "a=b", PPN_LABELS_MAX},
    };
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        memset(&options, 0, sizeof(options));
        for (uint32_t n = 0; n < cases[i].most; n++)
            cr_assert_eq(node_options_set(&options, cases[i].key, cases[i].value, &failure),
                         PPN_OK);
        cr_expect_eq(node_options_set(&options, cases[i].key, cases[i].value, &failure),
                     PPN_ERROR_FULL, "%s", cases[i].key);
    }
}

Test(options, tokens)
{
    char path[32], word[34], token[NODE_TOKEN_MAX + 1];
    cr_expect_eq(set("token", "ppn-invite"), PPN_OK);
    cr_expect_str_eq(options.token, "ppn-invite");
    static char huge[NODE_TOKEN_MAX + 2];
    memset(huge, 'a', sizeof(huge) - 1);
    cr_expect_eq(set("token", huge), PPN_ERROR_INVALID);

    /* A member does not need it any more: it is read by who joins. */
    cr_expect_eq(set("token", "@/nonexistent/file"), PPN_OK);
    cr_expect_eq(node_options_token(&options, token, &failure), PPN_ERROR_NOT_FOUND);
    cr_expect_not_null(strstr(failure.text, "/nonexistent/file"));

    char invite[ADMISSION_TOKEN_TEXT_MAX], text[2 * ADMISSION_TOKEN_TEXT_MAX];
    cr_assert_eq(admission_token_text(&(struct admission_token){.endpoint_count = 1}, invite),
                 PPN_OK);
    static const struct {
        int size;         /* of the invite that is in the file */
        const char *says; /* NULL: it is taken */
    } files[] = {{ADMISSION_TOKEN_TEXT_MAX, NULL},
                 {40, ":2: the token is incomplete"},
                 {0, "contains no invite"}};
    for (size_t i = 0; i < sizeof(files) / sizeof(files[0]); i++) {
        (void)snprintf(text, sizeof(text), "\n%.*s\r\nmore\n", files[i].size, invite);
        write_file(path, text);
        (void)snprintf(word, sizeof(word), "@%s", path);
        cr_assert_eq(set("token", word), PPN_OK);
        cr_expect_eq(node_options_token(&options, token, &failure),
                     files[i].says == NULL ? PPN_OK : PPN_ERROR_INVALID, "file %zu", i);
        if (files[i].says == NULL)
            cr_expect_str_eq(token, invite);
        else
            cr_expect_not_null(strstr(failure.text, files[i].says), "%s", failure.text);
        cr_expect_eq(unlink(path), 0);
    }
}

Test(options, a_folder_that_was_made_with_a_comment_in_its_name_stays_in_use)
{
    static const struct {
        const char *written, *made, *read;
    } cases[] = {{"state  # big disk", NULL, "state"},
                 {"state  # big disk", "state  # big disk", "state  # big disk"},
                 {"state # on /dev/sdb", NULL, "state"},
                 {"disk #2/ppn", "disk #2", "disk #2/ppn"},
                 {"\"state\"", NULL, "state"},
                 {"\"state\"", "\"state\"", "\"state\""},
                 {"'disk #2' # new", NULL, "disk #2"}};
    char folder[] = "/tmp/ppn-options-XXXXXX", path[32], text[64];
    cr_assert(mkdtemp(folder) != NULL && chdir(folder) == 0 && mkdir("state", 0700) == 0);
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        (void)snprintf(text, sizeof(text), "state-dir = %s\n", cases[i].written);
        write_file(path, text);
        cr_assert(cases[i].made == NULL || mkdir(cases[i].made, 0700) == 0);
        cr_expect_eq(parse(path, (const char *const[]){NULL}), PPN_OK, "%s", failure.text);
        cr_expect_str_eq(options.state_dir, cases[i].read);
        cr_expect_eq(options.warning_count, cases[i].made != NULL);
        cr_assert(unlink(path) == 0 && (cases[i].made == NULL || rmdir(cases[i].made) == 0));
    }
    cr_expect(rmdir("state") == 0 && rmdir(folder) == 0);
}

Test(options, a_file_and_the_command_line_over_it)
{
    char path[32];
    write_file(path, "# a comment\n"
                     "; another\n"
                     "\n"
                     "  name = ant  \n"
                     "mesh=kernel\n"
                     "seed = a.example\r\n"
                     "seed = b.example\n"
                     "advertise = 192.0.2.1\n"
                     "label = disk=ssd\n"
                     "memory-reserve = 1G");
    cr_assert_eq(parse(path, (const char *const[]){NULL}), PPN_OK, "%s", failure.text);
    cr_expect_str_eq(options.name, "ant");
    cr_expect_eq(options.mesh, NODE_MESH_KERNEL);
    cr_expect_eq(options.seed_count, 2);
    cr_expect_str_eq(options.seeds[0].host, "a.example");
    cr_expect_str_eq(options.labels[0].value, "ssd");
    cr_expect_eq(options.memory_reserve_bytes, 1ULL << 30);

    const char *const over[] = {"--name",    "bee",    "--seed",    "c.example", "--advertise",
                                "192.0.2.2", "--seed", "d.example", NULL};
    cr_assert_eq(parse(path, over), PPN_OK, "%s", failure.text);
    cr_expect_str_eq(options.name, "bee");
    cr_expect_eq(options.mesh, NODE_MESH_KERNEL, "what the command line leaves alone stays");
    cr_expect_eq(options.seed_count, 2, "a list is replaced, not lengthened");
    cr_expect_str_eq(options.seeds[0].host, "c.example");
    cr_expect_eq(options.advertise_count, 1);
    cr_expect_str_eq(options.advertise[0].host, "192.0.2.2");

    const char *const found[] = {"--found", "office", NULL};
    cr_expect_eq(parse(path, found), PPN_OK, "the file's seeds are replaced, too");
    cr_expect_eq(options.seed_count, 0);
    cr_expect_not(options.found_in_file);
    cr_expect_eq(unlink(path), 0);
    write_file(path, "found = office\n");
    cr_expect_eq(parse(path, (const char *const[]){"--seed", "a", NULL}), PPN_OK);
    cr_expect_str_empty(options.found);
    cr_expect_eq(parse(path, (const char *const[]){"--rejoin", NULL}), PPN_OK);
    cr_expect(options.found_in_file && options.rejoin);
    cr_expect_str_eq(options.config, path);
    cr_expect_eq(unlink(path), 0);
}

Test(options, files_that_are_wrong)
{
    static const struct {
        const char *content, *where, *says;
    } cases[] = {
        {"name = ant\nnonsense\n", ":2:", "KEY = VALUE"},
        {"\n\nnonsense = 1\n", ":3:", "'nonsense'"},
        {"name = A\n", ":1:", "'A'"},
        {"config = /etc/other\n", ":1:", "'config'"},
        {"--name = ant\n", ":1:", "'--name'"},
        {"= ant\n", ":1:", "unknown"},
        {"name =\n", ":1:", "name"},
        {"memory-reserve = lots\n", ":1:", "'lots'"},
    };
    char path[32];
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        write_file(path, cases[i].content);
        cr_expect_eq(parse(path, (const char *const[]){NULL}), PPN_ERROR_INVALID, "file %zu", i);
        cr_expect_not_null(strstr(failure.text, path), "%s", failure.text);
        cr_expect_not_null(strstr(failure.text, cases[i].where), "%s", failure.text);
        cr_expect_not_null(strstr(failure.text, cases[i].says), "%s", failure.text);
        cr_expect_eq(unlink(path), 0);
    }
    cr_expect_eq(parse("/nonexistent/file", (const char *const[]){NULL}), PPN_ERROR_NOT_FOUND);
    cr_expect_not_null(strstr(failure.text, "/nonexistent/file"));
}

Test(options, ports_that_only_root_may_take)
{
    struct os_port_range ranges[OS_PORT_RANGES_MAX];
    cr_assert_eq(PARSE("--guard-ports", "--listen", "4000", "--relay-ports", "5000-5010"), PPN_OK);
    cr_assert(options.guard_ports && !options.free_ports);
    static const struct os_port_range expected[] = {
        {PPN_PORT_PEER, PPN_PORT_PEER},
        {PPN_PORT_PROBE_REQUEST, PPN_PORT_PROBE_REQUEST},
        {4000, 4000},
        {5000, 5010},
        {51819, 51819}};
    cr_assert_eq(node_ports_guarded(&options, ranges), 5, "443 is root's by nature");
    cr_assert_arr_eq(ranges, expected, sizeof(expected));
    cr_assert_eq(PARSE("--free-ports", "--relay-tcp", "8443"), PPN_OK);
    cr_assert(options.free_ports && !options.guard_ports);
    cr_assert_eq(node_ports_guarded(&options, ranges), 6);
    cr_assert_eq(ranges[4].last, 8443);
}

Test(options, tcp_port_of_a_relay)
{
    cr_assert_eq(PARSE("--found", "x"), PPN_OK);
    cr_expect_eq(options.relay_tcp_port, PPN_PORT_RELAY_TCP);
    cr_assert_eq(set("relay-tcp", "8443"), PPN_OK);
    cr_expect_eq(options.relay_tcp_port, 8443);
    cr_assert_eq(set("relay-tcp", "off"), PPN_OK);
    cr_expect_eq(options.relay_tcp_port, 0);
    cr_expect_eq(set("relay-tcp", "0"), PPN_ERROR_INVALID);
    cr_expect_eq(set("relay-tcp", "65536"), PPN_ERROR_INVALID);
    cr_expect_eq(set("relay-tcp", "on"), PPN_ERROR_INVALID);
}

Test(options, keys_of_a_new_network)
{
    static const char digits[] = "00112233445566778899aabbccddeeff00112233445566778899aabbccddeeff";
    cr_assert_eq(PARSE("--found", "office", "--admin-key", digits, "--recovery-key", digits),
                 PPN_OK, "%s", failure.text);
    cr_expect(options.admin_elsewhere);
    cr_expect_eq(options.admin_key[1], 0x11);
    cr_expect_eq(options.recovery_count, 1);
    cr_expect_eq(options.recovery[0][31], 0xff);
    cr_expect_eq(PARSE("--found", "office", "--admin-key", "0011"), PPN_ERROR_INVALID);
    cr_expect_eq(PARSE("--recovery-key", "not a key"), PPN_ERROR_INVALID);
}

Test(options, the_timeout_of_synchronous_replication)
{
    static const char *const wrong[] = {"",      "ms",   "0",    "499ms",
                                        "-600ms", "1200", "1.5s", "99999999999999999999ms"};
    cr_assert(PARSE("--name", "attic") == PPN_OK && options.sync_timeout_ms == 1200);
    cr_assert(PARSE("--sync-timeout", "500ms") == PPN_OK && options.sync_timeout_ms == 500);
    cr_assert(set("sync-timeout", "10m") == PPN_OK && options.sync_timeout_ms == 600000);
    for (size_t i = 0; i < sizeof(wrong) / sizeof(wrong[0]); i++)
        cr_expect_eq(set("sync-timeout", wrong[i]), PPN_ERROR_INVALID, "%s", wrong[i]);
}
