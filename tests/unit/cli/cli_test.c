// SPDX-License-Identifier: ISC
#include <criterion/criterion.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "lib/base/id.h"
#include "cli/admin/cli_device.h"
#include "cli/common/cli.h"
#include "cli/common/cli_print.h"
#include "run_ppn.h"

/* ---- parsing ---- */

Test(parse, times)
{
    static const struct {
        const char *text;
        bool valid;
        uint32_t seconds;
    } cases[] = {{"90", true, 90},   {"90s", true, 90},      {"15m", true, 900},
                 {"1h", true, 3600}, {"2d", true, 172800},   {"", false, 0},
                 {"h", false, 0},    {"1w", false, 0},       {"1hh", false, 0},
                 {"-1s", false, 0},  {"99999999d", false, 0}};
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        uint32_t seconds = 0;
        cr_expect_eq(cli_parse_seconds(cases[i].text, &seconds), cases[i].valid, "%s",
                     cases[i].text);
        if (cases[i].valid)
            cr_expect_eq(seconds, cases[i].seconds, "%s", cases[i].text);
    }
}

Test(parse, a_new_request_id_is_a_uuid_of_version_7)
{
    struct ppn_request_id one, two;
    char text[PPN_UUID_TEXT];
    cli_new_request_id(&one);
    cli_new_request_id(&two);
    ppn_request_id_text(&one, text);
    cr_assert_eq(text[14], '7');
    cr_assert_not_null(strchr("89ab", text[19]));
    cr_assert_not(ppn_request_id_equal(&one, &two));
    uint64_t ms = 0;
    for (int i = 0; i < 6; i++)
        ms = ms << 8 | one.bytes[i];
    cr_assert_leq(cli_now_ms() - (int64_t)ms, 10000);
}

Test(parse, targets_are_escaped)
{
    char target[64];
    cr_assert(cli_target(target, sizeof(target), "vms", "a/..?b", "/stop"));
    cr_assert_str_eq(target, "/v1/vms/a%2F..%3Fb/stop");
    cr_assert_not(cli_target(target, sizeof(target), "vms",
                             "aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa",
                             ""));
}

/* ---- where the tunnel of a phone ends ---- */

static const char *tunnel_end(const char *nodes, const char *via, bool is_found)
{
    static char name[16];
    json_t *list = json_loads(nodes, 0, NULL);
    (void)snprintf(name, sizeof(name), "%s",
                   cli_text(cli_device_node(list, via, is_found), "name"));
    json_decref(list);
    return name;
}

Test(device, ends_where_the_router_leads_to)
{
    static const char nodes[] = "[{\"name\":\"rented\",\"rights\":\"rented\",\"public_endpoints\":["
                                "{\"address\":\"192.0.2.1\"}]},"
                                "{\"name\":\"here\",\"rights\":\"host\",\"self\":true},"
                                "{\"name\":\"front\",\"rights\":\"host\",\"public_endpoints\":[{"
                                "\"address\":\"192.0.2.2\"}]}]";
    static const char inside[] = "[{\"name\":\"attic\"},{\"name\":\"here\",\"self\":true}]";
    cr_expect_str_eq(tunnel_end(nodes, NULL, false), "front");
    cr_expect_str_eq(tunnel_end(nodes, NULL, true), "front", "a name of the router is given");
    cr_expect_str_eq(tunnel_end(nodes, "rented", false), "rented");
    cr_expect_str_eq(tunnel_end(inside, NULL, false), "");
    cr_expect_str_eq(tunnel_end(inside, NULL, true), "here");
}

Test(device, an_endpoint_has_a_port)
{
    static const char *const cases[][2] = {{"office.example.org", "office.example.org:51820"},
                                           {"192.0.2.1:7", "192.0.2.1:7"},
                                           {"2001:db8::1", "[2001:db8::1]:51820"},
                                           {"[2001:db8::1]", "[2001:db8::1]:51820"},
                                           {"[2001:db8::1]:7", "[2001:db8::1]:7"}};
    char endpoint[CLI_ENDPOINT_MAX];
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        cli_device_endpoint(cases[i][0], endpoint);
        cr_expect_str_eq(endpoint, cases[i][1]);
    }
}

/* ---- looks ---- */

Test(print, human_texts)
{
    char text[CLI_TEXT_MAX];
    static const struct {
        uint64_t bytes;
        const char *text;
    } sizes[] = {
        {0, "0B"},          {1023, "1023B"},      {1024, "1K"},         {1536, "1.5K"},
        {1ULL << 30, "1G"}, {10ULL << 30, "10G"}, {3ULL << 29, "1.5G"}, {UINT64_MAX, "15E"}};
    static const struct {
        int64_t ms;
        const char *text;
    } ages[] = {{-5, "now"},   {0, "now"},      {1000, "1s"},     {59999, "59s"},
                {60000, "1m"}, {7200000, "2h"}, {86400000, "1d"}, {3153600000000, "100y"}};
    for (size_t i = 0; i < sizeof(sizes) / sizeof(sizes[0]); i++) {
        cli_size_text(sizes[i].bytes, text);
        cr_expect_str_eq(text, sizes[i].text);
    }
    for (size_t i = 0; i < sizeof(ages) / sizeof(ages[0]); i++) {
        cli_age_text(ages[i].ms, text);
        cr_expect_str_eq(text, ages[i].text);
    }
}

Test(print, bytes_that_are_no_utf8_are_replaced)
{
    char text[] = "caf\xc3\xa9 \x9b[2J \xe2\x82";
    cli_clean(text);
    cr_assert_str_eq(text, "caf\xc3\xa9 ?[2J ??");
}

Test(print, a_table_is_aligned_and_clean)
{
    static const char *const heads[] = {"NAME", ">SIZE", "NOTE"};
    char *text;
    size_t size;
    struct cli cli = {0};
    struct cli_table table;
    FILE *out = open_memstream(&text, &size);
    cli_table_init(&table, heads, 3);
    cli_cell(&table, CLI_BOLD, "wéb");
    cli_cell(&table, CLI_PLAIN, "1G");
    cli_cell(&table, CLI_PLAIN, "evil\033[2Jtext");
    cli_cell(&table, CLI_BOLD, "database");
    cli_cell(&table, CLI_PLAIN, "512M");
    cli_cell(&table, CLI_PLAIN, "%s", "");
    cli_table_print(&cli, &table, out);
    (void)fclose(out);
    cr_assert_str_eq(text, "NAME      SIZE  NOTE\n"
                           "wéb         1G  evil?[2Jtext\n"
                           "database  512M  -\n");
    free(text);
}

Test(print, guest_output_loses_its_escapes)
{
    static const char in[] = "a\033[31mred\033[0m\033]0;title\007b\r\nc\001\033Md";
    uint8_t out[sizeof(in)];
    struct cli_filter filter = {0};
    size_t size = 0;
    for (size_t i = 0; i + 1 < sizeof(in); i++) /* byte by byte: the state is kept between calls */
        size += cli_filter(&filter, (const uint8_t *)in + i, 1, out + size);
    cr_assert_eq(size, strlen("aredb\r\ncd"));
    cr_assert_eq(memcmp(out, "aredb\r\ncd", size), 0);
}

/* ---- whole commands, in a child each ---- */

TestSuite(command, .init = start_daemon, .fini = stop_daemon, .timeout = 60);

Test(command, exit_codes)
{
    cr_expect_eq(PPN("nodes"), CLI_OK, "%s", err_text);
    cr_expect_eq(PPN("nodes", "extra"), CLI_USAGE);
    cr_expect_eq(PPN("nodes", "--wrong"), CLI_USAGE);
    cr_expect_eq(PPN("no-such-command"), CLI_USAGE);
    cr_expect_eq(PPN("run"), CLI_USAGE);
    cr_expect_eq(PPN("run", "a", "--memory", "lots"), CLI_USAGE);
    cr_expect_eq(PPN("run", "a", "--memory", "192"), CLI_USAGE);
    cr_expect_not_null(strstr(err_text, "did you mean 192M?"), "%s", err_text);
    cr_expect_eq(PPN("run", "a", "--request-id", "x"), CLI_USAGE);
    cr_expect_eq(PPN("stop", "none"), CLI_NOT_FOUND);
    cr_expect_eq(PPN("stop", "web", "none"), CLI_NOT_FOUND);
    cr_expect_eq(PPN("rm", "web"), CLI_OK);
    cr_expect_not_null(strstr(out_text, "sooner if its machine's disk"), "%s", out_text);
    cr_expect_eq(PPN("run", "debian-12", "--name", "stuck"), CLI_REFUSED);
    cr_expect_eq(PPN("explain", "debian-12", "--name", "stuck"), CLI_REFUSED);
    cr_expect_eq(PPN("admins"), CLI_UNSUPPORTED);
    cr_expect_eq(PPN("invite", "--lease", "soon"), CLI_USAGE);
    cr_expect_eq(PPN("admit", "n9", "--lease", "0"), CLI_USAGE);
    cr_expect_eq(PPN("revoke", "n9", "--invite", "0123-4567-89ab-cdef"), CLI_USAGE);
    cr_expect_eq(PPN("revoke", "--invite", "0123-4567-89ab-cdef", "--vms", "stop"), CLI_USAGE);
    cr_expect_eq(PPN("console", "none"), CLI_NOT_FOUND);
    cr_expect_eq(PPN("logs", "none"), CLI_NOT_FOUND);
    cr_expect_eq(PPN("image", "add", "/nonexistent", "--name", "a"), CLI_FAILED);
    cr_expect_eq(PPN("image", "pull", "windows"), CLI_NOT_FOUND);
    cr_expect_eq(PPN("image", "frob"), CLI_USAGE);
    cr_expect_eq(PPN("leave"), CLI_USAGE);
    cr_expect_eq(PPN("--version"), CLI_OK);
    cr_expect_eq(PPN("help", "run"), CLI_OK);
    cr_expect_not_null(strstr(out_text, "--ssh-key"));
    const char *const nodes[] = {"nodes", NULL};
    cr_expect_eq(ppn("/nonexistent/ppn.sock", nodes), CLI_NO_DAEMON);
    cr_expect_not_null(strstr(err_text, "systemctl start ppn-node"));
}

/* Another machine may ask by the same name before the command is typed. */
Test(command, joins_names_the_command_with_the_fingerprint)
{
    cr_expect_eq(PPN("joins"), CLI_OK);
    cr_expect_not_null(strstr(err_text, "\n  ppn admit 1234-5678-9abc-def0 --key FILE   # n9\n"),
                       "the node has no admin key: %s", err_text);
}

/* Every user of a machine can read the command lines of all. */
Test(command, invite_does_not_advise_a_token_on_a_command_line)
{
    cr_expect_eq(PPN("invite"), CLI_OK);
    cr_expect_str_eq(out_text, "ppn1-secret\n");
    cr_expect_not_null(strstr(err_text, "ppn-node --token @FILE\n"), "%s", err_text);
    cr_expect_null(strstr(err_text, "TOKEN"));
    cr_expect_null(strstr(err_text, "secret"));
}

Test(command, every_command_has_help)
{
    for (size_t at = 0; cli_command_at(at) != NULL; at++) {
        const struct cli_command *command = cli_command_at(at);
        cr_expect_eq(PPN(command->name, "--help"), CLI_OK, "%s", command->name);
        cr_expect_not_null(strstr(out_text, command->summary), "%s", command->name);
        cr_expect_eq(PPN(command->name, "-h"), CLI_OK, "%s -h", command->name);
    }
}

Test(command, json_of_nodes_and_vms_is_the_apis)
{
    cr_assert_eq(PPN("nodes", "--json"), CLI_OK);
    json_t *json = json_loads(out_text, 0, NULL);
    cr_assert_eq(json_integer_value(json_object_get(json, "schema")), 1);
    json_t *node = json_array_get(json_object_get(json, "nodes"), 0);
    static const char *const keys[] = {"id",
                                       "name",
                                       "address",
                                       "state",
                                       "incarnation",
                                       "kvm",
                                       "memory_total_bytes",
                                       "memory_free_bytes",
                                       "labels"};
    for (size_t i = 0; i < sizeof(keys) / sizeof(keys[0]); i++)
        cr_expect_not_null(json_object_get(node, keys[i]), "%s", keys[i]);
    json_decref(json);
    cr_assert_eq(PPN("ps", "--json"), CLI_OK);
    cr_assert_eq(strstr(out_text, "{\"schema\":1,\"vms\":[{\"id\":\"01900000-"), out_text);
}

Test(command, tables_for_people)
{
    cr_assert_eq(PPN("nodes"), CLI_OK);
    cr_assert_eq(strncmp(out_text, "NAME  STATE    KVM ", 19), 0, "%s", out_text);
    cr_assert_not_null(strstr(out_text, "n2    suspect  no "));
    cr_assert_null(strchr(out_text, '\033'), "colour without a terminal");
    cr_assert_eq(PPN("ps"), CLI_OK);
    cr_assert_not_null(strstr(out_text, "web   running  n1    debian-12"));
    cr_assert_eq(PPN("show", "web"), CLI_OK);
    cr_assert_eq(strncmp(out_text, "name      web\nstate     running\n", 32), 0, "%s", out_text);
    cr_assert_not_null(strstr(out_text, "reached   by nobody: it has no network\n"), "%s",
                       out_text);
    cr_assert_eq(PPN("show", "shop"), CLI_NOT_FOUND);
    cr_assert_eq(PPN("trash"), CLI_OK, "%s", err_text);
    cr_assert_not_null(strstr(out_text, "web   n1    debian-12"), "%s", out_text);
    cr_assert_eq(PPN("image", "ls"), CLI_OK);
    cr_assert_str_eq(out_text, "");
    cr_assert_not_null(strstr(err_text, "ppn image pull"));
    cr_assert_eq(PPN("status"), CLI_OK);
    cr_assert_not_null(strstr(out_text, "office"));
    cr_assert_eq(PPN("run", "debian-12", "--dry-run"), CLI_OK);
    cr_assert_not_null(strstr(out_text, "suspect since 3s"));
    cr_assert_not_null(strstr(err_text, "No member that answers has an image debian-12"), "%s",
                       err_text);
    (void)PPN("explain", "debian-12", "--node", "n1");
    cr_assert_null(strstr(err_text, "No machine is named"), "%s", err_text);
    (void)PPN("explain", "debian-12", "--node", "nowhere");
    cr_assert_not_null(strstr(err_text, "No machine is named nowhere"), "%s", err_text);
}

Test(command, rights_are_told_in_words_and_a_provider_gets_no_power_unasked)
{
    cr_assert_eq(PPN("nodes"), CLI_OK);
    cr_expect_not_null(strstr(out_text, "this node, relay"), "%s", out_text);
    cr_expect_not_null(strstr(out_text, "rented"), "%s", out_text);
    cr_expect_eq(PPN("rights", "n2"), CLI_OK, "%s", err_text);
    cr_expect_eq(strncmp(out_text, "n2: host,rented\n", 16), 0, "%s", out_text);
    cr_expect_not_null(strstr(out_text, "It runs VMs"));
    cr_expect_not_null(
        strstr(out_text, "only the VMs that were created from it or that run on it"));
    cr_expect_eq(PPN("rights", "n2", "root"), CLI_USAGE);
    cr_expect_eq(PPN("rights", "none", "host"), CLI_NOT_FOUND);
    cr_expect_eq(PPN("rights", "n2", "host,operate,rented"), CLI_REFUSED);
    cr_expect_not_null(strstr(err_text, "read and delete all VMs"), "%s", err_text);
    cr_expect_eq(PPN("rights", "n2", "host,operate"), CLI_REFUSED, "it is rented now");
    cr_expect_eq(PPN("rights", "n2", "host,operate", "--yes"), CLI_OK, "%s", err_text);
    cr_expect_eq(strncmp(out_text, "n2: host,operate,rented\n", 24), 0, "%s", out_text);
    cr_expect_eq(PPN("rights", "n2", "none"), CLI_OK, "taking is not asked about");
    cr_expect_eq(strncmp(out_text, "n2: rented\n", 11), 0, "%s", out_text);
    cr_expect_eq(PPN("rights", "n2", "host", "--own"), CLI_REFUSED);
    cr_expect_not_null(strstr(err_text, "private VMs"), "%s", err_text);
    cr_expect_eq(PPN("rights", "n2", "host", "--own", "--yes"), CLI_OK, "%s", err_text);
    cr_expect_eq(strncmp(out_text, "n2: host\n", 9), 0, "%s", out_text);
    cr_expect_eq(PPN("rights", "n2", "host,rented", "--own"), CLI_USAGE);
    cr_expect_eq(PPN("rights", "n2", "--own"), CLI_USAGE);
    cr_expect_eq(PPN("rights", "n1", "host,operate", "--json"), CLI_OK);
    cr_expect_not_null(strstr(out_text, "\"rights\":\"host,operate\""), "%s", out_text);
}

Test(command, problems_are_shown_with_their_fix)
{
    cr_assert_eq(PPN("status"), CLI_OK);
    cr_expect_not_null(strstr(out_text, "ALARM     two seals carry the number 7\n"), "%s",
                       out_text);
    cr_expect_not_null(strstr(out_text, "stop one of them"));
    cr_expect_eq(PPN("doctor", "--json"), CLI_PROBLEMS);
    cr_expect_not_null(strstr(out_text, "{\"code\":\"seal-conflict\",\"severity\":\"problem\","
                                        "\"text\":\"two seals carry the number 7\","
                                        "\"fix\":\"stop one of them\","),
                       "%s", out_text);
    cr_assert_eq(PPN("status", "--json"), CLI_OK);
    cr_expect_not_null(strstr(out_text, "\"problems\":[{\"code\":\"seal-conflict\","), "%s",
                       out_text);
}

Test(command, a_published_port_that_nobody_reaches_is_shown)
{
    cr_expect_eq(PPN("publish"), CLI_OK);
    cr_expect_not_null(strstr(out_text, "http://192.168.1.240:8080  no machine of yours"), "%s",
                       out_text);
    cr_expect_eq(PPN("show", "web"), CLI_OK);
    cr_expect_not_null(strstr(out_text, "published http://192.168.1.240:8080 (no machine of"), "%s",
                       out_text);
}

Test(command, a_port_that_cannot_be_published_leaves_the_vm)
{
    cr_expect_neq(PPN("run", "debian-12", "--publish", "8080:80"), CLI_OK);
    cr_expect_str_eq(out_text, "web is running on n1\n");
    cr_expect_not_null(strstr(err_text, "To try again: ppn publish web 8080:80"), "%s", err_text);
}

Test(command, run_tells_its_request_and_ends_with_the_vm)
{
    cr_assert_eq(PPN("run", "debian-12", "--name", "web"), CLI_OK, "%s", err_text);
    cr_assert_str_eq(out_text, "web is running on n1\n");
    cr_assert_eq(strncmp(err_text, "Request ", 8), 0);
    cr_assert_not_null(strstr(err_text, "Preparing on n1\n"));
    cr_assert_eq(PPN("run", "debian-12", "--json"), CLI_OK);
    const char *last = strrchr(out_text, '{');
    cr_assert_not_null(last);
    cr_assert_not_null(strstr(out_text, "\n{\"vm\":{"));
    cr_assert_eq(PPN("run", "debian-12", "--name", "stuck", "--json"), CLI_REFUSED);
    cr_assert_not_null(strstr(out_text, "{\"error\":{\"code\":\"no_candidate\""));
}

Test(command, a_private_key_is_not_sent)
{
    char path[128];
    (void)snprintf(path, sizeof(path), "%s/key", test_daemon.directory);
    FILE *file = fopen(path, "we");
    (void)fputs("-----BEGIN OPENSSH PRIVATE KEY-----\n", file);
    (void)fclose(file);
    cr_expect_eq(PPN("run", "debian-12", "--ssh-key", path), CLI_USAGE);
    cr_expect_not_null(strstr(err_text, "private key"));
    (void)unlink(path);
}

Test(command, image_add_streams_the_file)
{
    char path[128];
    (void)snprintf(path, sizeof(path), "%s/image", test_daemon.directory);
    int fd = open(path, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
    cr_assert_eq(ftruncate(fd, 300000), 0);
    (void)close(fd);
    cr_expect_eq(PPN("image", "add", path, "--name", "tiny"), CLI_OK, "%s", err_text);
    cr_expect_not_null(strstr(out_text, "tiny is here, 292K"), "%s", out_text);
    cr_expect_eq(PPN("image", "add", path, "--name", "taken"), CLI_FAILED);
    cr_expect_not_null(strstr(err_text, "there is an image \"taken\" already"));
    (void)unlink(path);
}

Test(command, logs_come_whole)
{
    cr_assert_eq(PPN("logs", "web"), CLI_OK);
    cr_assert_eq(strlen(out_text), FAKE_LOG_BYTES);
}
