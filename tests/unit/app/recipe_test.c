// SPDX-License-Identifier: ISC
#include <criterion/criterion.h>
#include <stdio.h>
#include <string.h>

#include "app/core/compose.h"
#include "base/random.h"
#include "input/text.h"

#define COUNT(list) (sizeof(list) / sizeof((list)[0]))
#define HEAD        "name: wiki\nsystem: debian-13\n"
#define SERVICE     "services:\n  a:\n    image: a\n"

static struct app_yaml yaml;
static struct app_recipe recipe;
static struct app_env env;
static struct app_compose compose;

static void release(void)
{
    app_yaml_free(&yaml);
}

TestSuite(recipe, .fini = release);
TestSuite(compose, .fini = release);

static bool read_bytes(struct ppn_slice file, struct ppn_slice env_file)
{
    release();
    if (!app_yaml_load(&yaml, file))
        return false;
    if (!app_is_compose(&yaml))
        return app_recipe_read(&yaml, &recipe);
    return app_env_read(&env, env_file, &yaml.mistake) && app_compose_read(&yaml, &env, &compose);
}

static bool read_texts(const char *file, const char *env_file)
{
    return read_bytes(input_string(file), input_string(env_file));
}

struct wrong {
    const char *file;
    uint32_t line;
    const char *words;
};

static void expect_mistakes(const struct wrong *cases, size_t count)
{
    for (const struct wrong *one = cases; one < cases + count; one++)
        cr_expect(!read_texts(one->file, "") && yaml.mistake.line == one->line &&
                      strstr(yaml.mistake.why.text, one->words) != NULL,
                  "%s\nline %u: %s", one->file, yaml.mistake.line, yaml.mistake.why.text);
}

/* The ports, the web port, the address and the files of the last Compose file. */
static const char *summary(void)
{
    static char text[4096];
    FILE *out = fmemopen(text, sizeof(text), "w");
    for (size_t i = 0; i < compose.port_count; i++)
        fprintf(out, "%u%s ", compose.ports[i].port, compose.ports[i].udp ? "u" : "");
    fprintf(out, "web=%u %s", compose.web, compose.address);
    for (size_t i = 0; i < compose.file_count; i++)
        fprintf(out, " %c:%s", "nwoe"[compose.files[i].use], compose.files[i].path);
    fclose(out);
    return text;
}

Test(recipe, every_key_is_read)
{
    cr_assert(read_texts(HEAD
                         "title: A wiki\ncpus: 2\nmemory: 2G\ndisk: 30G\nlan: yes\nweb: 3000\n"
                         "ports: [443, 8080:3000, 53/udp]\npackages: [git, g++]\n"
                         "files:\n  /etc/a: |\n    $(x)\n  /etc/b: {from: ./x/../b.conf}\n"
                         "settings:\n  TITLE: {ask: Title, default: ''}\n  KEY: {secret: true}\n"
                         "setup:\n  echo hi\n\ncheck: true\n",
                         ""),
              "%s", yaml.mistake.why.text);
    cr_expect(recipe.cpus == 2 && recipe.memory_bytes == 2ULL << 30 &&
              recipe.disk_bytes == 30ULL << 30 && recipe.lan && recipe.web == 3000);
    cr_expect_str_eq(recipe.address, "https");
    cr_expect(recipe.port_count == 3 && recipe.ports[1].port == 8080 &&
              recipe.ports[1].vm_port == 3000 && recipe.ports[2].udp);
    cr_expect_str_eq(recipe.packages[1], "g++");
    cr_expect_str_eq(recipe.files[0].text, "$(x)\n");
    cr_expect_str_eq(recipe.files[1].from, "b.conf");
    cr_expect_str_eq(recipe.settings[0].default_value, "");
    cr_expect(recipe.settings[1].secret && recipe.settings[1].default_value == NULL);
    cr_expect_str_eq(recipe.scripts[0], "echo hi");
    cr_expect_str_eq(recipe.scripts[2], "true");
}

Test(recipe, each_mistake_has_its_line_and_cure)
{
    static const struct wrong cases[] = {
        {"", 0, "neither a recipe nor"},
        {"- a\n", 1, "neither a recipe nor"},
        {"name: wiki\n", 1, "system: debian-13"},
        {"system: a\nname: My Wiki\n", 2, "try my-wiki"},
        {HEAD "memroy: 1G\n", 3, "one of: name"},
        {HEAD "memory: 512\n", 3, "512M"},
        {HEAD "cpus: 0\n", 3, "from 1 to 256"},
        {HEAD "lan: maybe\n", 3, "true or false"},
        {HEAD "address: ftp\n", 3, "smb"},
        {HEAD "ports:\n- 80\n- 70000\n", 5, "8080:80"},
        {HEAD "ports: [80, 80:81]\n", 3, "twice"},
        {HEAD "ports: [1, 2, 3, 4, 5, 6, 7, 8, 9]\n", 3, "at most 8"},
        {HEAD "packages: git vim\n", 3, "[nginx, git]"},
        {HEAD "packages: [sudo-]\n", 3, "no package"},
        {HEAD "files:\n  etc/a: x\n", 4, "whole path"},
        {HEAD "files:\n  /etc/../a: x\n", 4, "whole path"},
        {HEAD "files:\n  /a: x\n  /a/b: y\n", 5, "line 4"},
        {HEAD "files:\n  /a: {from: ../key}\n", 4, "outside the folder"},
        {HEAD "files:\n  /a: {from: /etc/hosts}\n", 4, "outside the folder"},
        {HEAD "files:\n- /a\n", 4, "no - before"},
        {HEAD "settings:\n  a-b: {ask: x}\n", 4, "SITE_TITLE"},
        {HEAD "settings:\n  PATH: {ask: x}\n", 4, "another name"},
        {HEAD "settings:\n  A: x\n", 4, "default:"},
        {HEAD "settings:\n  A: {secret: true, default: x}\n", 4, "made in the VM"},
        {HEAD "setup: [a, b]\n", 3, "after a |"},
        {HEAD "setup:\n  rm -f /tmp/a\n  touch /srv/data\n", 4, "\"setup: |\""},
        {HEAD "files:\n  /etc/a: x=1\n    y=2\n", 4, "\"/etc/a: |\""},
        {HEAD "setup: \"a\\0b\"\n", 3, "\\0"},
        {HEAD "name: again\n", 3, "also in line 1"},
        {HEAD "files:\n\t/a: x\n", 4, "tabs"},
        {HEAD "files:\n\xc2\xa0\xc2\xa0/a: x\n", 4, "no-break"},
        {"name:\xc2\xa0wiki\nsystem: a\n", 1, "no-break"},
        {"```yaml\n" HEAD, 1, "Markdown"},
        {HEAD "title: B\xfcro\n", 3, "UTF-8"},
        {HEAD "title: *.txt\n", 3, "quotes"},
        {HEAD "title: *all\n", 3, "no anchor"},
        {HEAD "---\nname: b\n", 4, "second YAML document"},
        {"services:\nweb:\n  image: nginx\n", 1, "stand indented"},
        {"db:\n  image: nginx\n", 1, "services:"}};
    expect_mistakes(cases, COUNT(cases));
}

Test(recipe, aliases_and_depth_are_bounded)
{
    static char text[APP_YAML_FILE_MAX];
    int size = snprintf(text, sizeof(text), HEAD "x-0: &a0 [a, a, a]\n");
    for (int i = 1; i < 25; i++)
        size += snprintf(text + size, sizeof(text) - (size_t)size,
                         "x-%d: &a%d [*a%d, *a%d, *a%d]\n", i, i, i - 1, i - 1, i - 1);
    cr_expect(!read_texts(text, "") && strstr(yaml.mistake.why.text, "too large") != NULL);
    memset(text, '[', sizeof(text) - 1);
    cr_expect(!read_texts(text, "") && strstr(yaml.mistake.why.text, "too deeply") != NULL);
    cr_expect(!read_texts("services: &a {<<: *a}\n", "") &&
              strstr(yaml.mistake.why.text, "its own anchor") != NULL);
}

Test(compose, ports_and_files_of_every_form)
{
    static const char *const cases[][2] = {
        {"ports: [8080:80, '53:53/udp', '[::]:8080:80']", "8080 53u web=8080 https"},
        {"ports: ['5432:5432', '2283:2283']", "5432 2283 web=2283 https"},
        {"ports: ['127.0.0.1:8000:80', '[::1]:8000:80']", "web=8000 https"},
        {"ports: ['127.0.0.1:8080:8080', 9000:9000]", "9000 web=9000 https"},
        {"ports: ['127.0.0.1:9090:9090']", "web=0 "},
        {"volumes: ['${PWD}/a:/a', $HOME/b:/b]", "web=0  w:a"},
        {"ports: [80:80, 443:443]", "80 443 web=0 https"},
        {"ports: [9443:443]", "9443 web=0 https:9443"},
        {"ports: [6000-6002:7000-7002]", "6000 6001 6002 web=0 "},
        {"ports: [10000-20000:10000-20000/udp, 25:25]", "25 web=0 "},
        {"ports: [3000, '127.0.0.1::80', 8000-8010:80]", "web=0 "},
        {"ports: [{target: 80, published: '81', host_ip: 0.0.0.0, mode: host}]", "81 web=81 https"},
        {"ports: [{target: 53, published: 53, protocol: udp}]", "53u web=0 "},
        {"ports: ['${PORT}:80', '${NONE:-${EMPTY:-91}}:25', '9${EMPTY-1}${PORT:+2}:25']",
         "90 91 92 web=90 https"},
        {"ports: [81:80]\n    profiles: [debug]", "web=0 "},
        {"ports: [81:80]\n    profiles: [b]", "81 web=81 https"},
        {"ports: [81:80, 82:9000]\nx-ppn-web: 82", "81 82 web=82 https"},
        {"ports: [81:80]\nx-ppn-web: none", "81 web=0 "},
        {"volumes: [db:/db, /anonymous, /etc/localtime:/etc/localtime:ro, ~/x:/x, d:/d]", "web=0 "},
        {"volumes: [./a/:/root, './b.conf:/b:ro,z', '$DATA:/c', .:/app]",
         "web=0  w:a n:b.conf w:my data w:."},
        {"volumes: [./a:/a:ro, {type: bind, source: a, target: /b}, {type: volume, source: v}]",
         "web=0  w:a"},
        {"env_file: [a.env, {path: b.env, required: false}]", "web=0  e:a.env o:b.env"},
        {"build: {context: ./app, dockerfile: ../D}", "web=0  n:app n:D"},
        {"build: https://example.org/a.git", "web=0 "},
        {"command: echo $$HOME $(date)\nsecrets: {k: {file: k.txt}, e: {external: true}}\n---",
         "web=0  n:k.txt"}};
    for (size_t i = 0; i < COUNT(cases); i++) {
        char text[512];
        snprintf(text, sizeof(text), SERVICE "    %s\n", cases[i][0]);
        cr_expect(read_texts(text, "# a\nexport PORT = 90 # b\nEMPTY=\nKEY='a\n${b'\nMY: my\n"
                                   "DATA=\"./$MY data\" # c\nCOMPOSE_PROFILES=a,b\nBARE\n"),
                  "%s: %s", cases[i][0], yaml.mistake.why.text);
        cr_expect_str_eq(summary(), cases[i][1], "%s gives %s", cases[i][0], summary());
    }
}

Test(compose, own_keys_go_before_merged_ones)
{
    cr_assert(read_texts("version: '3.8'\nx-a: &a {image: a, ports: [81:80], env_file: a.env}\n"
                         "x-b: &b {ports: [82:80], volumes: [./b:/b]}\n"
                         "services:\n  one: {<<: [*a, *b]}\n  two: {<<: *a, ports: [83:25]}\n",
                         ""));
    cr_expect_str_eq(summary(), "81 83 web=81 https w:b e:a.env");
}

Test(compose, each_refusal_has_its_line_and_cause)
{
    static const struct wrong cases[] = {
        {"services:\n  a:\n  image: a\n", 2, "indentation"},
        {"services: [a]\n", 1, "no - before"},
        {SERVICE "ports: [80:80]\n", 4, "indent this line"},
        {"include: [b.yaml]\n", 1, "only one Compose file"},
        {SERVICE "    extends: {file: b.yaml}\n", 4, "only one Compose file"},
        {SERVICE "    ports:\n    - 8080: 80\n", 5, "\"8080:80\""},
        {SERVICE "    ports: [81-80:80]\n", 4, "\"8080:80\""},
        {SERVICE "    ports: [80-81:80-82]\n", 4, "\"8080:80\""},
        {SERVICE "    ports: [80:80/sctp]\n", 4, "tcp or udp"},
        {SERVICE "    ports: ['22:22']\n", 4, "2222:22"},
        {SERVICE "    ports: ['192.0.2.5:80:80']\n", 4, "does not have this address"},
        {SERVICE "    ports: ['${PORT}:80']\n", 4, "PORT=... into the file .env"},
        {SERVICE "    environment: {A: '${KEY:?set it}'}\n", 4, "KEY needs a value"},
        {SERVICE "    command: echo ${A/b/c}\n", 4, "$$"},
        {SERVICE "    volumes: [../a:/a]\n", 4, "outside the folder"},
        {SERVICE "    volumes: ['C:\\a:/a']\n", 4, "Windows"},
        {SERVICE "    volumes: ['C:/a:/a']\n", 4, "Windows"},
        {SERVICE "    volumes: ['.\\a:/a']\n", 4, "Windows"},
        {SERVICE "    env_file: /etc/a.env\n", 4, "outside the folder"},
        {SERVICE "x-ppn-web: yes\n", 4, "or none"}};
    expect_mistakes(cases, COUNT(cases));
    cr_expect(!read_texts(SERVICE, "A=1\nB=\"2\n") && yaml.mistake.line == 2);
    cr_expect(!read_texts(SERVICE, "A=1\n\nnot a variable\n") && yaml.mistake.line == 3);
    cr_expect(read_texts(SERVICE "    command: $KEY\n", "") && compose.warning.line == 4);
}

/* Saves ASCII as some editor would. */
static struct ppn_slice saved(struct ppn_random *random, const char *text, struct ppn_writer out)
{
    static const char *const marks[] = {"", "\xef\xbb\xbf", "\xff\xfe", "\xfe\xff"};
    static const char *const ends[] = {"\n", "\r\n", "\r", "  \n"};
    uint64_t form = ppn_random_below(random, COUNT(marks));
    const char *end = ends[ppn_random_below(random, COUNT(ends))];
    ppn_write(&out, input_string(marks[form]));
    for (; *text != '\0'; text++) {
        for (const char *c = *text == '\n' ? end : (char[]){*text, 0}; *c != '\0'; c++) {
            uint8_t wide[] = {0, (uint8_t)*c, 0};
            ppn_write(&out, ppn_slice(wide + (form != 3), form < 2 ? 1 : 2));
        }
    }
    return ppn_written(&out);
}

Test(compose, a_port_is_the_same_in_every_form_and_from_every_editor)
{
    struct ppn_random random;
    ppn_random_init(&random, 1);
    for (int round = 0; round < 500; round++) {
        char text[256], variables[64], bytes[1024], env_bytes[256];
        unsigned port = 23 + (unsigned)ppn_random_below(&random, 65513);
        bool udp = ppn_random_below(&random, 2);
        const char *protocol = udp ? "udp" : "tcp";
        snprintf(variables, sizeof(variables), "# ports\nP=%u\nE=\n", port);
        switch (ppn_random_below(&random, 4)) {
        case 0:
            snprintf(text, sizeof(text), SERVICE "    ports:\n    - %u:80/%s\n", port, protocol);
            break;
        case 1:
            snprintf(text, sizeof(text), SERVICE "    ports:\n    - ${P:-1}:80/%s\n", protocol);
            break;
        case 2:
            snprintf(text, sizeof(text),
                     "x-p: &p\n  ports: [\"${E:-%u}:1/%s\"]\n" SERVICE "    <<: *p\n", port,
                     protocol);
            break;
        default:
            snprintf(text, sizeof(text),
                     SERVICE
                     "    ports:\n    - target: 80\n      published: $P\n      protocol: %s\n",
                     protocol);
        }
        cr_assert(read_bytes(saved(&random, text, ppn_writer(bytes, sizeof(bytes))),
                             saved(&random, variables, ppn_writer(env_bytes, sizeof(env_bytes)))),
                  "%s%s", text, yaml.mistake.why.text);
        cr_assert(compose.port_count == 1 && compose.ports[0].port == port &&
                      compose.ports[0].udp == udp,
                  "%s", text);
    }
}

Test(recipe, a_clean_path_stays_in_its_folder)
{
    static const char *const parts[] = {"a", "b.c", "..", ".", "", "..."};
    struct ppn_random random;
    ppn_random_init(&random, 2);
    for (int round = 0; round < 2000; round++) {
        char path[64] = ".", clean[APP_PATH_MAX + 1], again[APP_PATH_MAX + 1];
        int depth = 0, slashes = 0;
        bool leaves = false;
        for (uint64_t left = ppn_random_below(&random, 8); left > 0; left--) {
            uint64_t part = ppn_random_below(&random, COUNT(parts));
            snprintf(strchr(path, '\0'), sizeof(path) - strlen(path), "/%s", parts[part]);
            depth += part == 2 ? -1 : part != 3 && part != 4;
            leaves = leaves || depth < 0;
        }
        cr_assert_eq(app_path_clean(path, clean) != NULL, leaves, "%s", path);
        if (leaves)
            continue;
        for (const char *c = clean; *c != '\0'; c++)
            slashes += *c == '/';
        cr_assert(depth == 0 ? strcmp(clean, ".") == 0 : slashes == depth - 1, "%s", path);
        cr_assert(app_path_clean(clean, again) == NULL && strcmp(clean, again) == 0, "%s", path);
    }
}
