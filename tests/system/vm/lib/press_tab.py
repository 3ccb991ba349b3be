# SPDX-License-Identifier: ISC
"""press_tab.py SHELL DIST LINE...: types each line and Tab into a real bash or zsh with the completion from DIST.

It prints what the lines have become, without "ppn" and with bars between them. None of them is run."""

import os
import pty
import re
import shutil
import signal
import sys
import tempfile

SHELL, DIST, *LINES = sys.argv[1:]


def wait_for(terminal, pattern):
    said = ""
    while not (found := re.search(pattern, said)):
        said += os.read(terminal, 4096).decode(errors="replace")
    return found


with tempfile.TemporaryDirectory() as home:
    shutil.copy(f"{DIST}/ppn.zsh-completion", f"{home}/_ppn")
    arguments, setup = {
        "bash": (["--norc"], f". '{DIST}/ppn.bash-completion'"),
        "zsh": (["-f"], "bindkey -e; fpath=(~ $fpath); autoload compinit; compinit -u -D"),
    }[SHELL]
    pid, terminal = pty.fork()
    if pid == 0:
        os.chdir(home)
        os.execvpe(SHELL, [SHELL, *arguments], {**os.environ, "HOME": home, "TERM": "vt100", "PS1": "ready> "})
    signal.signal(signal.SIGALRM, lambda *_: sys.exit("no answer within a minute"))
    signal.alarm(60)
    wait_for(terminal, "ready> ")
    os.write(terminal, f"{setup}; show() {{ shift; echo \"<<$*>\"'>'; }}; show ppn\n".encode())
    wait_for(terminal, r"(?s)<<>>.*ready> ")
    results = []
    for line in LINES:
        os.write(terminal, f"{line}\t\x01show \n".encode())  # Ctrl-A goes to the beginning of the line
        results.append(wait_for(terminal, r"(?s)<<(.*)>>.*ready> ")[1])
    os.kill(pid, signal.SIGKILL)
    os.waitpid(pid, 0)
print("|".join(results))
