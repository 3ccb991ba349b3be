# SPDX-License-Identifier: ISC
"""interface.py SOURCE BIN SOCKET: prints what programs can rely on in one version of PPN, one item a line.

It asks the programs in BIN and the daemon at SOCKET, and changes nothing. The pool needs a node n2 and a VM web.
SOURCE adds the routes, and the JSON fields that this pool does not show."""

import json
import pathlib
import re
import subprocess
import sys
import tempfile
from collections.abc import Iterator

SOURCE, BIN, SOCKET = map(pathlib.Path, sys.argv[1:])
QUESTIONS = ["status", "nodes", "ps", "show web", "why n2", "trash", "publish", "devices", "image ls", "log --verify",
             "admins", "policy", "invites", "joins", "rights n2", "explain tiny --memory 64M --allow-emulation",
             "snapshots web", "copies --node n3", "what-if n2", "backups", "alerts", "encryption", "tasks",
             "history --limit 500", "people", "vpn", "https", "sealing", "usb", "notes web", "keyboard web",
             "up --list", "upgrade", "df", "vlans n1", "recovery-points shop", "selftest --last", "time-zone"]
# 0.4.0 and 0.5.0 list these abbreviations as options. unit_cli checks that they keep their meaning.
ABBREVIATIONS = "--a --cpu --h --i --l --la --m --no-l --no-la --no-t --r --re --res --s --t".split()
# These come and go with the state of the pool. Only their names in the source are compared.
PASSING = re.compile(r"alarms|warnings|problem|.*problems|conditions|clock_lead_ms|percent|"
                     r"reason|(reason_|problem_)?advice|state_detail|mtu|.*_ago|round_trip.*|loss.*|"
                     r"(.*_)?note(_advice)?")


def run(program, *arguments):
    return subprocess.run([BIN / program, *arguments], env={"PPN_SOCKET": str(SOCKET)}, stdin=subprocess.DEVNULL,
                          capture_output=True, text=True, timeout=60)


def flags(*command):
    """Every long option begins with the empty name, so getopt lists them all as ambiguous."""
    return [flag for flag in re.findall(r"'(--[\w-]+)'", run(*command, "--=").stderr) if flag not in ABBREVIATIONS]


def commands():
    for name in re.findall(r"^  ([a-z][\w-]*) ", run("ppn", "--help", "--all").stdout, re.M):
        yield f"command {name}"
        text = run("ppn", name, "--help").stdout.split("\nExample")[0]
        subcommands = re.findall(r"(?:^|[\[|] ?)([a-z]+)", text.split("\n\n")[0].split(f" {name} ", 1)[1])
        yield from (f"command {name} {word}" for word in subcommands)
        letters = re.findall(r"[ \[](-[a-zA-Z])\b", text)
        yield from (f"flag {name} {flag}" for flag in flags("ppn", name) + letters)


def answer_to_setting(key):
    with tempfile.NamedTemporaryFile("w") as file:
        print(f"{key} = 1", file=file, flush=True)
        return run("ppn-node", "--check-config", "--config", file.name).stderr.replace(file.name, "")


def settings():
    unknown = answer_to_setting("no-such-key")
    for key in set(re.findall(r"--([a-z][\w-]+)", run("ppn-node", "--help").stdout)):
        yield f"flag ppn-node --{key}"
        if answer_to_setting(key) != unknown.replace("no-such-key", key):
            yield f"setting {key}"


def api():
    text = "".join(file.read_text() for file in (SOURCE / "src/api").rglob("*.c"))
    for method, path, query in re.findall(r'\{API_([A-Z]+), "([^"]+)",[^"}]*"([^"]*)"', text):
        yield f"route {method} {path}"
        yield from (f"route {method} {path}?{key}" for key in query.split())
    yield from (f"request-field {key}" for key in re.findall(r'\bapi_field_\w+\(&?\w+,\s*"(\w+)"', text))
    yield from (f"answer-field {key}" for key in re.findall(r'\badd\w*\(&?\w+,\s*"(\w+)"', text))
    # The lists of the status and the errors are made by json_pack.
    for file in (*SOURCE.glob("src/**/problem/json/*.c"), *SOURCE.glob("src/**/base/advice_json.c")):
        yield from (f"answer-field {key}" for key in re.findall(r'"(\w+)",', file.read_text()))
    yield from tables()
    yield from routes()


def routes():
    """Since 0.4.0 each route is a row in its subject's routes.def."""
    rows = "".join(file.read_text() for file in SOURCE.glob("src/*/**/routes.def"))
    for method, path, options in re.findall(r'^ROUTE\(\w+,\s+(\w+),\s+"([^"]+)"([^)]*)', rows, re.M):
        yield f"route {method} {path}"
        for query in re.findall(r'\.query = "([^"]*)"', options):
            yield from (f"route {method} {path}?{key}" for key in query.split())


def tables():
    """Since 0.3.0 the actions on VMs and the fields of a VM are rows of tables."""
    actions = "".join(file.read_text() for file in (SOURCE / "src").rglob("*.c")
                      if "struct node_action node_action_" in file.read_text())
    for method, path in re.findall(r'\.method = API_([A-Z]+),\s*\.path = "([^"]+)"', actions):
        yield f"route {method} {path}"
    yield from (f"request-field {key}" for key in re.findall(r'\bapi_field_\w+\(&?\w+,\s*"(\w+)"', actions))
    actions += "".join(file.read_text() for file in SOURCE.glob("src/api/api_parse_vm.c"))
    yield from (f"request-field {key}" for key in re.findall(r'\bAPI_\w+\(struct [^"]+"(\w+)"', actions))
    rows = "".join(file.read_text() for file in SOURCE.glob("src/**/vm_fields.c"))
    for key, uses in re.findall(r'\([\w.]+, "(\w+)", \w+\),\s*\.flags = ([\w |]+)', rows):
        if "ASKED" in uses:
            yield f"request-field {key}"
        if "SHOWN" in uses:
            yield f"answer-field {key}"


def documented_names() -> Iterator[str]:
    """The names in openapi.yaml that the sources have too. That finds JSON fields however they are written."""
    schema = "".join(file.read_text() for file in SOURCE.glob("docs/reference/openapi.yaml"))
    literals = {name for file in SOURCE.glob("src/**/*.c") for name in re.findall(r'"(\w+)\\?"', file.read_text())}
    fields = re.findall(r" ([a-z0-9]\w*):(?: \{|$)", schema, re.M)  # a capitalised name is a schema, not a field
    yield from (f"api-name {name}" for name in literals.intersection(fields))


def file_keys() -> Iterator[str]:
    """Since 0.4.0: the settings of ppn.txt, the keys of a recipe, and the commands of the web UI with their fields."""
    for kind, path, pattern in (("stick-setting", "src/**/input/stick.c", r'\[INPUT_STICK_\w+\] = \{"([\w-]+)"'),
                                ("recipe-key", "src/**/app/core/recipe.c", r'(?s)#define KEYS(.*?)\n\n'),
                                ("web-command", "src/web/core/web_commands.c", r'\{"([\w-]+)",'),
                                ("web-command", "src/web/web_arguments.c", r'\{"([\w-]+)",')):
        for file in SOURCE.glob(path):
            found = " ".join(re.findall(pattern, file.read_text()))
            yield from (f"{kind} {key}" for key in re.findall(r"[\w-]+", found))


def fields(path, value):
    yield path
    if value is not None:
        yield f"{path} {type(value).__name__}"
    if isinstance(value, list):
        for item in value:
            yield from fields(f"{path}[]", item)
    elif isinstance(value, dict):
        for key, item in value.items():
            if not PASSING.fullmatch(key):
                yield from fields(f"{path}.{json.dumps(key)[1:-1]}", item)


def answers():
    for words in map(str.split, QUESTIONS):
        answer = run("ppn", *words, "--json")
        if answer.returncode == 0:
            yield from fields(f"json {words[0]}", json.loads(answer.stdout))


items = {*commands(), *settings(), *api(), *documented_names(), *file_keys(), *answers()}
for sample in ("command run", "command recover", "command image add", "flag logs -f",
               "flag run --memory", "setting seed", "route GET vms/*/logs?tail",
               "request-field image", "answer-field vcpus", "json ps.vms[].name str"):
    assert sample in items, f"this script no longer finds '{sample}'"
print("\n".join(sorted(items)))
