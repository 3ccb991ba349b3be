// SPDX-License-Identifier: ISC
#include <criterion/criterion.h>
#include <stdio.h>
#include <string.h>

#include "lib/base/random.h"
#include "lib/input/text.h"
#include "services/app/core/compose.h"
#include "services/app/core/compose_ignore.h"
#include "services/app/core/compose_list.h"

#define COUNT(list) (sizeof(list) / sizeof((list)[0]))
#define HEAD        "name: wiki\nsystem: debian-13\n"
#define SERVICE     "services:\n  a:\n    image: a\n"

static struct app_yaml yaml, second;
static struct app_recipe recipe;
static struct app_env env;
static struct app_compose compose;

static void release(void)
{
    app_yaml_free(&yaml);
    app_yaml_free(&second);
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

static bool read_both(const char *file, const char *override)
{
    release();
    cr_assert(app_yaml_load(&yaml, input_string(file)) &&
              app_yaml_load(&second, input_string(override)));
    yaml.override = &second;
    return app_compose_read(&yaml, &env, &compose);
}

static bool warns(uint32_t line, const char *words)
{
    for (size_t i = 0; i < compose.warning_count; i++) {
        if (compose.warnings[i].line == line && strstr(compose.warnings[i].why.text, words) != NULL)
            return true;
    }
    return false;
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
        fprintf(out, " %c:%s%s", "nwoecv"[compose.files[i].use], compose.files[i].path,
                compose.files[i].must_exist ? "!" : "");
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

Test(recipe, each_mistake_has_its_line_and_fix)
{
    static const struct wrong cases[] = {
        {"", 0, "neither a recipe nor"},
        {"- a\n", 1, "neither a recipe nor"},
        {"name: wiki\n", 1, "system: debian-13"},
        {"system: a\nname: My Wiki\n", 2, "try my-wiki"},
        {HEAD "memroy: 1G\n", 3, "one of: name"},
        {HEAD "memory: 512\n", 3, "512M"},
        {HEAD "memory: 1G\nmin-memory: 2G\n", 4, "at least the same size"},
        {HEAD "cpus: 0\n", 3, "from 1 to 256"},
        {HEAD "lan: maybe\n", 3, "true or false"},
        {HEAD "address: ftp\n", 3, "smb"},
        {HEAD "ports:\n- 80\n- 70000\n", 5, "8080:80"},
        {HEAD "ports: [80, 80:81]\n", 3, "twice"},
        {HEAD "ports: [1, 2, 3, 4, 5, 6, 7, 8, 9]\n", 3, "at most 8"},
        {HEAD "packages: git vim\n", 3, "[nginx, git]"},
        {HEAD "packages: [sudo-]\n", 3, "not a package"},
        {HEAD "files:\n  etc/a: x\n", 4, "full path"},
        {HEAD "files:\n  /etc/../a: x\n", 4, "full path"},
        {HEAD "files:\n  /a: x\n  /a/b: y\n", 5, "line 4"},
        {HEAD "files:\n  /a: {from: ../key}\n", 4, "outside the folder"},
        {HEAD "files:\n  /a: {from: /etc/hosts}\n", 4, "outside the folder"},
        {HEAD "files:\n- /a\n", 4, "no - before"},
        {HEAD "settings:\n  a-b: {ask: x}\n", 4, "SITE_TITLE"},
        {HEAD "settings:\n  PATH: {ask: x}\n", 4, "another name"},
        {HEAD "settings:\n  A: x\n", 4, "default:"},
        {HEAD "settings:\n  A: {secret: true, default: x}\n", 4, "generated in the VM"},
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
        {"services:\nweb:\n  image: nginx\n", 1, "are indented"},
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
    cr_expect(!read_texts(text, "") && strstr(yaml.mistake.why.text, "20000 keys") != NULL);
    memset(text, '[', sizeof(text) - 1);
    cr_expect(!read_texts(text, "") && strstr(yaml.mistake.why.text, "32 levels") != NULL);
    cr_expect_null(strstr(yaml.mistake.why.text, "alias"));
    cr_expect(!read_texts("services: &a {<<: *a}\n", "") &&
              strstr(yaml.mistake.why.text, "its own anchor") != NULL);
}

Test(compose, two_merge_keys_are_refused)
{
    cr_expect(!read_texts("x-a: &a {image: a}\nx-b: &b {restart: always}\n"
                          "services:\n  one:\n    <<: *a\n    <<: *b\n",
                          ""));
    cr_expect_not_null(strstr(yaml.mistake.why.text, "<<: [*first, *second]"));
    cr_expect_eq(yaml.mistake.line, 6);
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
        {"volumes: [db:/db, /anonymous, /etc/localtime:/etc/localtime:ro, ~/x:/x]\nvolumes: "
         "{db: }",
         "web=0 "},
        {"volumes: [./a/:/root, './b.conf:/b:ro,z', '$DATA:/c', .:/app]",
         "web=0  w:a n:b.conf w:my data w:."},
        {"volumes: [./a:/a:ro, {type: bind, source: a, target: /b}, {type: volume, source: v, "
         "target: /v}]\nvolumes: {v: }",
         "web=0  w:a!"},
        {"env_file: [a.env, {path: b.env, required: false}]", "web=0  e:a.env o:b.env"},
        {"build: {context: ./app, dockerfile: ../D}", "web=0  c:app n:D"},
        {"build: {additional_contexts: [x=./x, y=docker-image://y]}", "web=0  c:x c:."},
        {"build: .\n    volumes: ['.:/a:ro']", "web=0  n:. c:."},
        {"ports: [8000:8000]\n  b: {image: b, ports: [80:80]}", "8000 80 web=80 https"},
        {"ports: [8000:8000]\n  b: {image: nginx, ports: [81:80]}", "8000 81 web=81 https"},
        {"ports: [2283:2283]\n  b: {image: adminer, ports: [81:8080]}", "2283 81 web=2283 https"},
        {"ports: [81:80]\n    network_mode: host", "80 web=80 https"},
        {"ports: [81:80, 81:80, 81:80/udp]\n  b: {extends: a, scale: 0}", "81 81u web=81 https"},
        {"ports: [81:80]\n    profiles: [x]\n  b: {extends: a, profiles: [b]}", "81 web=81 https"},
        {"build: https://example.org/a.git", "web=0 "},
        {"command: echo $$HOME $(date)\nsecrets: {k: {file: k.txt}, e: {external: true}}\n---",
         "web=0  n:k.txt"}};
    for (size_t i = 0; i < COUNT(cases); i++) {
        char text[512];
        snprintf(text, sizeof(text), SERVICE "    %s\n", cases[i][0]);
        cr_expect(read_texts(
                      text, "# a\nexport PORT = 90 # b\nEMPTY=\nKEY='a\n${b'\nMY: my\n"
                            "DATA=\"./$MY data\" # c\nCOMPOSE_PROFILES=a,b\nBARE\nB\xc3\x9cRO=1\n"),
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
        {SERVICE "    port: ['8080:80']\n", 4, "does not accept \"port\" here"},
        {SERVICE "    healthcheck:\n      intervall: 3s\n", 5,
         "does not accept \"intervall\" here"},
        {SERVICE "    ports: 8080:80\n", 4, "begin with \"- \""},
        {SERVICE "    environment:\n", 4, "is empty"},
        {SERVICE "    environment:\n    - A: b\n", 4, "no - before"},
        {SERVICE "version: 3.8\n", 4, "in quotes"},
        {SERVICE "    user: 1000\n", 4, "in quotes"},
        {SERVICE "    pull_policy: daily\n", 4, "2.26"},
        {SERVICE "    restart: unless-stoped\n", 4, "unless-stopped"},
        {SERVICE "    volumes: ['data:/data']\n", 4, "top-level key \"volumes:\""},
        {SERVICE "    volumes: ['./data:data']\n", 4, "begin with /"},
        {SERVICE "    networks: [back]\n", 4, "top-level key \"networks:\""},
        {SERVICE "    secrets: [{source: k}]\n", 4, "top-level key \"secrets:\""},
        {SERVICE "    secrets: [k]\nsecrets: {k: {external: true}}\n", 5, "swarm"},
        {SERVICE "    depends_on: [db]\n", 4, "top-level key \"services:\""},
        {SERVICE "    depends_on: [b]\n  b: {image: b, profiles: [x]}\n", 4, "COMPOSE_PROFILES"},
        {SERVICE "    depends_on: [b]\n  b: {image: b, links: ['a:x']}\n", 5, "cycle"},
        {SERVICE "    extends: a\n", 4, "cycle"},
        {SERVICE "    network_mode: host\n    networks: [default]\n", 5, "remove one"},
        {SERVICE "    container_name: x\n  b: {image: b, container_name: x}\n", 5, "the same"},
        {SERVICE "    ports: [8080:80]\n  b: {image: b, ports: [8080:80]}\n", 5, "8080 is already"},
        {SERVICE "    ports: [80-90:80-90, '127.0.0.1:85:1']\n", 4, "85 is already"},
        {SERVICE "    ports: [80:80]\n    deploy: {replicas: 2}\n", 4, "one replica"},
        {SERVICE "x-ppn-web: yes\n", 4, "or none"}};
    expect_mistakes(cases, COUNT(cases));
    cr_expect(!read_texts(SERVICE, "A=1\nB=\"2\n") && yaml.mistake.line == 2);
    cr_expect(!read_texts(SERVICE, "A=1\n\nnot a variable\n") && yaml.mistake.line == 3);
    cr_expect(read_texts(SERVICE "    command: $KEY\n", "") && warns(4, "KEY is not"));
}

Test(compose, what_differs_in_a_vm_gets_a_warning)
{
    static const struct wrong cases[] = {
        {SERVICE, 0, "no port is published"},
        {SERVICE "    network_mode: host\n", 4, "ppn publish"},
        {SERVICE "    ports: [8000:8000, 80:80]\n", 4, "x-ppn-web: 8000"},
        {SERVICE "    ports: [8080:80]\nx-ppn-web: 80\n", 5, "the left number"},
        {SERVICE "    volumes: ['/home/anna/app.xml:/a:ro']\n", 4, "write ./app.xml"},
        {SERVICE "    volumes: [~/media/:/a]\n", 4, "write ./media"},
        {SERVICE "    devices: [/dev/dri:/dev/dri]\n", 4, "graphics card"},
        {SERVICE "    post_start: [{command: a}]\n", 4, "does not run"},
        {SERVICE "    profiles: [x]\n", 2, "no service would run"},
        {SERVICE
         "    volumes: [db:/db]\nvolumes: {db: {external: true}, unused: {external: true}}\n"
         "networks: {default: {name: proxy, external: true}}\n",
         6, "network proxy is external"}};
    for (const struct wrong *one = cases; one < cases + COUNT(cases); one++)
        cr_expect(read_texts(one->file, "") && warns(one->line, one->words), "%s", one->file);
    cr_expect_str_eq(compose.external, "network proxy\nvolume db\n");
    cr_expect(
        read_texts(SERVICE
                   "    ports: [80:80]\n    volumes: [/etc/timezone:/a, /var/run/docker.sock:/b]\n",
                   "") &&
        compose.warning_count == 0);
}

#define VOLUME(options) SERVICE "    volumes: [vol:/v]\nvolumes:\n  vol: {" options "}\n"
#define MOUNT(options)  VOLUME("driver_opts: {" options "}")

Test(compose, every_local_path_is_uploaded_or_created)
{
    static const char *const cases[][2] = {
        {MOUNT("type: none, o: bind, device: '${PWD}/papers'"), "w:papers!"},
        {MOUNT("type: none, o: 'rw,rbind', device: $INSIDE"), "w:in!"},
        {MOUNT("type: none, o: 'bind,ro', device: $PWD"), "n:.!"},
        {VOLUME("driver: local, driver_opts: {type: none, o: bind, device: papers}"), "w:papers!"},
        {VOLUME("driver: local, driver_opts: {type: none, o: bind, device: ~/a}"), "v:root/a!"},
        {MOUNT("type: none, o: bind, device: /mnt//a/"), "v:mnt/a!"},
        {MOUNT("type: none, o: bind, device: /var/log/a"), "v:var/log/a!"},
        {SERVICE "    volumes: [./a:/a, {type: bind, source: /usr/bin/docker, target: /b},"
                 " {type: bind, source: /mnt/../etc/compose/files, target: /c},"
                 " {type: bind, source: /srv, target: /d}]",
         "w:a"},
        {SERVICE "    volumes: ['vol:/v:ro', './a:/a']\n"
                 "volumes: {vol: {driver_opts: {type: none, o: bind, device: $PWD/a}}}",
         "w:a!"},
        {SERVICE "    volumes: [./a:/a, {type: bind, source: /a, target: /b}]", "w:a v:a!"},
        {SERVICE
         "    volumes: [{type: bind, source: a, target: /a, bind: {create_host_path: true}},"
         " {type: bind, source: /b, target: /b, bind: {create_host_path: false}},"
         " {type: bind, source: /run/c, target: /c}]",
         "w:a"},
        {SERVICE "    security_opt: ['seccomp:./a.json', seccomp=b, seccomp=unconfined, label=c]",
         "n:a.json n:b"}};
    for (size_t i = 0; i < COUNT(cases); i++) {
        cr_expect(read_texts(cases[i][0], "INSIDE=${PWD}/in"), "%s", yaml.mistake.why.text);
        cr_expect_str_eq(summary() + strlen("web=0  "), cases[i][1], "%s gives %s", cases[i][0],
                         summary());
    }
}

Test(compose, what_the_vm_does_not_get_is_named)
{
    static const struct wrong cases[] = {
        {MOUNT("type: none, o: bind, device: /mnt/papers"), 6, "write ${PWD}/papers"},
        {MOUNT("type: none, o: bind, device: /srv/compose/a"), 6, "must exist there"},
        {MOUNT("type: ext4, device: /dev/sdb1"), 6, "does not have your disks"},
        {MOUNT("type: overlay, o: lowerdir=/a, device: overlay"), 6, "nothing is uploaded"},
        {VOLUME("driver: rclone"), 6, "the driver rclone"},
        {SERVICE
         "    volumes: [{type: bind, source: /b, target: /b, bind: {create_host_path: false}}]",
         4, "must exist there"},
        {SERVICE "    runtime: nvidia\n", 4, "the runtime nvidia"},
        {SERVICE "    logging: {driver: loki}\n", 4, "the driver loki"},
        {SERVICE "networks: {default: {driver: weave}}\n", 4, "the driver weave"},
        {SERVICE "    build: {ssh: [default]}\n", 4, "SSH keys"},
        {SERVICE "    build: {ssh: {default: }}\n", 4, "SSH keys"},
        {SERVICE "    build: {cache_from: ['type=local,src=c']}\n", 4, "build cache"},
        {SERVICE "    build: {additional_contexts: {a: 'oci-layout://./a'}}\n", 4, "image layout"},
        {SERVICE "    develop: {watch: [{path: a, action: rebuild}]}\n", 4, "compose watch"},
        {SERVICE "    credential_spec: {file: a.json}\n", 4, "Windows"}};
    for (const struct wrong *one = cases; one < cases + COUNT(cases); one++)
        cr_expect(read_texts(one->file, "") && warns(one->line, one->words), "%s", one->file);
    cr_expect(read_texts(MOUNT("type: tmpfs, device: tmpfs"), "") && !warns(6, ""));
}

Test(compose, what_docker_cannot_start_is_refused)
{
    static const struct wrong cases[] = {
        {MOUNT("type: none, o: bind, device: ./papers"), 6, "${PWD}/NAME"},
        {MOUNT("type: none, o: bind, device: ./.papers"), 6, "${PWD}/NAME"},
        {VOLUME("driver: local, driver_opts: {type: none, o: 'bind,ro', device: ./a}"), 6,
         "${PWD}/NAME"},
        {MOUNT("type: none, o: bind, device: $PWD/../a"), 6, "outside the folder"},
        {MOUNT("type: none, o: bind, device: $DATA/a"), 6, "DATA has no value"},
        {SERVICE "    security_opt: [seccomp=/etc/a.json]\n", 4, "outside the folder"},
        {SERVICE "    security_opt: [seccomp=$PROFILE]\n", 4, "name a profile"},
        {SERVICE "    secrets: [k]\nsecrets: {k: {environment: KEY}}\n", 5, "KEY has no value"},
        {SERVICE "    volumes: [v:/v]\nvolumes: {v: }\n", 4, "a longer name"},
        {SERVICE "    cpus: 1,5\n", 4, "like 2 or 0.5"},
        {SERVICE "    cpus: $CPUS\n", 4, "like 2 or 0.5"},
        {SERVICE "    cpus: 4294967298\n", 4, "that many CPUs"},
        {SERVICE "    cpus: 2\n    deploy: {resources: {limits: {cpus: 3}}}\n", 5, "remove one"}};
    expect_mistakes(cases, COUNT(cases));
    cr_expect(read_texts(SERVICE "    secrets: [k]\nsecrets: {k: {environment: KEY}}\n", "KEY="));
}

Test(compose, the_largest_cpu_limit_counts)
{
    static const struct {
        const char *lines;
        unsigned cpus;
    } cases[] = {{"init: true", 0},
                 {"cpus: 2", 2},
                 {"cpus: .5", 1},
                 {"cpus: '2.0000'", 2},
                 {"cpus: 2.0001", 3},
                 {"cpus: ${CPUS:-1.5}", 2},
                 {"cpus: 3\n    deploy: {resources: {limits: {cpus: '3.0'}}}", 3},
                 {"deploy: {resources: {limits: {cpus: 2.5}, reservations: {cpus: 8}}}", 3},
                 {"cpuset: 0-3,11,5", 12},
                 {"cpus: 4\n  b: {image: b, cpus: 2}\n  c: {image: c, cpus: 9, profiles: [x]}", 4}};
    for (size_t i = 0; i < COUNT(cases); i++) {
        char text[256];
        snprintf(text, sizeof(text), SERVICE "    %s\n", cases[i].lines);
        cr_expect(read_texts(text, "") && compose.cpus == cases[i].cpus, "%s gives %u: %s", text,
                  compose.cpus, yaml.mistake.why.text);
    }
}

Test(compose, the_servers_that_a_start_needs_are_found)
{
    static const char *const cases[][2] = {
        {MOUNT("type: cifs, o: username=scan, device: //10.99.0.20/scans"), "10.99.0.20:445"},
        {MOUNT("type: cifs, o: 'addr=10.0.0.2,port=139,vers=4', device: //nas/a"), "10.0.0.2:139"},
        {MOUNT("type: cifs, device: '\\\\nas\\a'"), "nas:445"},
        {MOUNT("type: cifs, device: '//anna:secret@nas/a'"), "nas:445"},
        {MOUNT("type: nfs, o: 'addr=10.0.0.2,nfsvers=4.1', device: ':/a'"), "10.0.0.2:2049"},
        {MOUNT("type: nfs4, device: '10.0.0.2:/a'"), "10.0.0.2:2049"},
        {MOUNT("type: nfs, o: 'mountaddr=b,addr=10.0.0.2', device: ':/a'"), "10.0.0.2:0"},
        {"services: {a: {image: '10.0.0.2:5000/a:1'}, b: {image: '10.0.0.2:5000/b'}}",
         "10.0.0.2:5000"},
        {"services: {a: {image: nas.lan/a}, b: {image: 'b/b:1.2'}, c: {image: 'c:1'}}",
         "nas.lan:443"},
        {"services: {a: {image: nas.lan/a, build: .}, b: {image: b.lan/b, pull_policy: never}}",
         ""},
        {"services: {a: {image: nas.lan/a}, b: {image: nas.lan/a, build: .}}", ""},
        {"services: {a: {image: nas.lan/a}, b: {image: nas.lan/a, build: ., profiles: [x]}}",
         "nas.lan:443"},
        {SERVICE "    logging: {driver: fluentd, options: {fluentd-address: 172.20.0.5}}\n"
                 "  b: {image: b, networks: {default: {ipv4_address: 172.20.0.5}}}",
         ""},
        {SERVICE "    logging: {options: {fluentd-address: nas, fluentd-async-connect: true}}", ""},
        {SERVICE "    build: http://anna:secret@10.0.0.2/a.git", "10.0.0.2:80"},
        {SERVICE "    logging: {driver: syslog, options: {syslog-address: 'tcp://10.0.0.2'}}",
         "10.0.0.2:514"},
        {SERVICE "    logging: {driver: syslog, options: {syslog-address: 'udp://10.0.0.2'}}", ""},
        {SERVICE "    logging: {driver: syslog, options: {syslog-address: 'unix:///dev/log'}}", ""},
        {SERVICE "volumes: {unused: {driver_opts: {type: cifs, device: //nas/a}}}", ""}};
    for (size_t i = 0; i < COUNT(cases); i++) {
        char found[512] = "";
        cr_expect(read_texts(cases[i][0], "") && compose.server_count <= 1, "%s: %s", cases[i][0],
                  yaml.mistake.why.text);
        if (compose.server_count > 0)
            snprintf(found, sizeof(found), "%.255s:%u", compose.servers->host,
                     compose.servers->port);
        cr_expect_str_eq(found, cases[i][1], "%s gives %s", cases[i][0], found);
    }
}

/* The overrides of a file, "unlisted", "no list", or the failure. */
static const char *listed(const char *variables, const char *name)
{
    static char text[4096];
    struct app_compose_list list;
    struct ppn_failure why;
    cr_assert(app_env_read(&env, input_string(variables), &(struct app_mistake){}));
    if (!app_compose_list_read(&env, name, &list, &why))
        return strcpy(text, why.text);
    strcpy(text, (const char *[]){"no list", "with", "unlisted"}[list.listed]);
    for (size_t i = 0; i < list.count; i++)
        strcat(strcat(text, " "), list.overrides[i]);
    return text;
}

Test(compose, no_file_of_the_list_is_left_out)
{
    static const char *const cases[][3] = {
        {"COMPOSE_FILE='a.yml,b.yml'\nCOMPOSE_PATH_SEPARATOR=','", "a.yml", "with b.yml"},
        {"COMPOSE_FILE='a.yml, b;c,'\nCOMPOSE_PATH_SEPARATOR=,", "a.yml", "with b;c"},
        {"COMPOSE_FILE=$PWD/a.yml:./x/b;c\nCOMPOSE_PATH_SEPARATOR=", "a.yml", "with x/b c"},
        {"COMPOSE_FILE=", "a.yml", "no list"},
        {"COMPOSE_FILE=b.yml:aa.yml", "a.yml", "unlisted"},
        {"COMPOSE_FILE=/opt/a.yml", "a.yml", "unlisted"},
        {"COMPOSE_FILE=a.yml", NULL, "with"}};
    static const char *const refused[][3] = {
        {"COMPOSE_FILE=a.yml,b.yml", "a.yml", "add the line COMPOSE_PATH_SEPARATOR=,"},
        {"COMPOSE_FILE=b.yml:a.yml", "a.yml", "b.yml in COMPOSE_FILE comes first"},
        {"COMPOSE_FILE=x/a.yml:x/b.yml", "a.yml", "has a folder"},
        {"COMPOSE_FILE=a.yml:b.yml", NULL, "b.yml in COMPOSE_FILE did not come"},
        {"COMPOSE_FILE=a.yml:../b.yml", "a.yml", "outside the folder"},
        {"COMPOSE_FILE=a.yml,bb:c\nCOMPOSE_PATH_SEPARATOR=,", "a.yml", "has a colon"},
        {"COMPOSE_FILE=a.yml:2:3:4:5:6:7:8:9", "a.yml", "at most 8"}};
    for (size_t i = 0; i < COUNT(cases); i++)
        cr_expect_str_eq(listed(cases[i][0], cases[i][1]), cases[i][2], "%s", cases[i][0]);
    for (size_t i = 0; i < COUNT(refused); i++)
        cr_expect_not_null(strstr(listed(refused[i][0], refused[i][1]), refused[i][2]), "%s",
                           refused[i][0]);
}

Test(compose, a_list_is_the_same_with_every_separator)
{
    struct ppn_random random;
    ppn_random_init(&random, 4);
    for (int round = 0; round < 500; round++) {
        char separator[4] = "", variables[256], expected[128] = "with";
        for (uint64_t i = 1 + ppn_random_below(&random, 3); i-- > 0;)
            separator[i] = ",:;|+ "[ppn_random_below(&random, 6)];
        sprintf(variables, "COMPOSE_PATH_SEPARATOR='%s'\nCOMPOSE_FILE='a.yml", separator);
        for (int i = (int)ppn_random_below(&random, APP_COMPOSE_DOCUMENTS_MAX); i > 0; i--) {
            sprintf(strchr(variables, '\0'), "%s%d.yml", separator, i);
            sprintf(strchr(expected, '\0'), " %d.yml", i);
        }
        cr_assert_str_eq(listed(strcat(variables, "'"), "a.yml"), expected, "%s", variables);
    }
}

Test(compose, a_password_that_loses_its_end_is_named_but_not_shown)
{
    cr_assert(
        read_texts(SERVICE, "A='a$b'\nB=\"a\\$b\"\nC=a$$b$A\nKEY=Tr4$umhaus9\nPIN=\"1$x\"\n"));
    cr_expect(env.warning.line == 4 && strstr(env.warning.why.text, "value of KEY, PIN") != NULL);
    cr_expect_null(strstr(env.warning.why.text, "umhaus"));
}

Test(compose, an_override_is_merged)
{
    static const char base[] =
        SERVICE "    ports: [81:80]\n    volumes: [./a:/a]\n    env_file: e\n    build: b\n";
    static const char *const cases[][2] = {
        {"a: {ports: [25:25], env_file: f}", "81 25 web=81 https w:a e:e e:f c:b"},
        {"a: {ports: !override ['127.0.0.1:81:80']}", "web=81 https w:a e:e c:b"},
        {"a: {ports: !reset [], build: !reset null}", "web=0  w:a e:e"},
        {"a: {volumes: ['./z:/a:ro'], build: {dockerfile: D}}",
         "81 web=81 https n:z e:e c:b n:b/D"},
        {"{a: {profiles: [x]}, b: {image: b, ports: [81:25]}}", "81 web=0 "}};
    for (size_t i = 0; i < COUNT(cases); i++) {
        char text[256];
        snprintf(text, sizeof(text), "services:\n  %s\n", cases[i][0]);
        cr_expect(read_both(base, text), "%s: %s", text, yaml.mistake.why.text);
        cr_expect_str_eq(summary(), cases[i][1], "%s gives %s", text, summary());
    }
    cr_expect(!read_both(base, "services:\n  a: {ports: ['127.0.0.1:81:80']}\n") &&
              yaml.mistake.line == APP_COMPOSE_LINE_OFFSET + 2 &&
              strstr(yaml.mistake.why.text, "!override") != NULL);
}

Test(compose, keys_that_are_reset_count_towards_the_limit)
{
    char text[8192] = SERVICE "    labels:\n";
    for (int i = 0; i < 150; i++)
        sprintf(strchr(text, '\0'), "      k%d: !reset x\n", i);
    for (int i = 0; i < 150; i++)
        sprintf(strchr(text, '\0'), "  s%d: {extends: a}\n", i);
    cr_expect(!read_texts(text, "") && strstr(yaml.mistake.why.text, "once merged") != NULL);
}

Test(compose, dockerignore)
{
    /* The last letter says whether the path is included, only entered, or ignored. */
    static const char *const cases[][3] = {{"node_modules", "node_modules/.bin/a", "i"},
                                           {"node_modules", "a/node_modules", "t"},
                                           {"**/node_modules/", "a/b/node_modules", "i"},
                                           {"**/b", "b", "i"},
                                           {"**/b", "ab", "t"},
                                           {" /a \n./b", "b", "i"},
                                           {"a//./b", "a/b", "i"},
                                           {"/b/../a/.", "a/c", "i"},
                                           {"*.log", "a/b.log", "t"},
                                           {"**.log", "a/b.log", "i"},
                                           {"a/**", "a", "t"},
                                           {"a/**/c", "a/c", "i"},
                                           {"#a\n\n.", "#a", "t"},
                                           {"\\*", "a", "t"},
                                           {"*.py[a-cd]", "x.pyb", "i"},
                                           {"[^a]", "a", "t"},
                                           {"b?r", "b\xc3\xa4r", "i"},
                                           {"*\n!src", "src/a", "t"},
                                           {"*\n!src/*.c", "src", "e"},
                                           {"*\n!src/*.c", "lib", "i"},
                                           {"*\n!**/a", "lib", "e"},
                                           {"!a\na", "a", "i"}};
    for (size_t i = 0; i < COUNT(cases); i++)
        cr_expect_eq("tei"[app_ignore_match(input_string(cases[i][0]), cases[i][1])],
                     cases[i][2][0], "%s and %s", cases[i][0], cases[i][1]);
}

Test(compose, nothing_is_taken_below_a_folder_that_is_not_entered)
{
    static const char *const parts[] = {"a", "b", "*", "**", "/", "?", "[a-b]", "\n", "\n!"};
    static const char *const paths[][2] = {{"a", "a/b"}, {"a", "a/a/b"}, {"b/ab", "b/ab/a"}};
    struct ppn_random random;
    ppn_random_init(&random, 3);
    for (size_t round = 0; round < 20000; round++) {
        char text[64];
        struct ppn_writer out = ppn_writer(text, sizeof(text));
        for (int left = 8; left > 0; left--)
            ppn_write(&out, input_string(parts[ppn_random_below(&random, COUNT(parts))]));
        const char *const *pair = paths[round % COUNT(paths)];
        if (app_ignore_match(ppn_written(&out), pair[0]) == APP_IGNORE_ALL &&
            app_ignore_match(ppn_written(&out), pair[1]) == APP_IGNORE_NONE)
            cr_assert_fail("%.*s takes %s", (int)out.size, text, pair[1]);
    }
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
