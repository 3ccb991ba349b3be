# SPDX-License-Identifier: ISC
"""slot_server.py JOURNAL FOLDER...: stands in for slot.sock of PPN OS in each folder, and notes the requests.

The manifest of a written release goes to FOLDER/written, and `try` copies it to FOLDER/once."""

import hashlib
import pathlib
import select
import shutil
import socket
import sys
import tarfile


def serve(folder: pathlib.Path, words: list[str]) -> str:
    if words[0] == "keep":
        (folder / "trial").unlink(missing_ok=True)
    elif words[0] == "try":
        if f"sha256={words[1]}" not in (folder / "written").read_text():
            return "error that release has not been written"
        shutil.copy(folder / "written", folder / "once")
    else:
        digest = hashlib.sha256(pathlib.Path(words[2]).read_bytes()).hexdigest()
        with tarfile.open(words[2]) as archive:
            manifest = archive.extractfile("release")
            assert manifest is not None
            (folder / "written").write_bytes(manifest.read() + f"sha256={digest}\n".encode())
    return "ok"


def main() -> None:
    folders: dict[socket.socket, pathlib.Path] = {}
    for name in sys.argv[2:]:
        listener = socket.socket(socket.AF_UNIX)
        listener.bind(f"{name}/slot.sock")
        listener.listen()
        folders[listener] = pathlib.Path(name)
    while True:
        for listener in select.select(list(folders), [], [])[0]:
            with listener.accept()[0] as connection:
                words = connection.makefile().readline().split()
                answer = serve(folders[listener], words)
                with open(sys.argv[1], "a") as journal:
                    print(folders[listener].parent.name, *words[:2], file=journal)
                connection.sendall(f"{answer}\n".encode())


main()
