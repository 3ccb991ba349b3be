# SPDX-License-Identifier: ISC
"""Plays one run on the lab of tests/system/owner/random: drawn from a seed, or read from a file of steps.

The seed decides every random choice. It cannot decide where the pool places a VM, or how far a command has come when an
accident meets it. So a run that fails also prints its steps, which --replay takes.
"""
import argparse
import os
import sys
import time
from pathlib import Path

from accidents import ACCIDENTS
from backup_damage import check_damaged_destination
from game import Game
from plan import Profile, episode, one_round, profile_of, round_profile
from waiting import Failure, Timeout


def choices(words):
    return dict(word.split("=", 1) for word in words)


def read_steps(file):
    """Returns the profile in the first line, and the steps."""
    first, *lines = [line for line in file.read_text().splitlines() if line.strip() and not line.startswith("#")]
    given = choices(first.split())
    steps = [[(part.split()[0], choices(part.split()[1:])) for part in line.split(" & ")] for line in lines]
    return Profile(given["seed"], given["accident"], tuple(filter(None, given["features"].split(",")))), steps


def parse_options():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("seed")
    parser.add_argument("--steps", type=int, default=60, help="begin no accident after so many steps")
    parser.add_argument("--until", type=float, default=float("inf"), help="or after this Unix time")
    parser.add_argument("--accident", choices=ACCIDENTS, help="instead of the one that the seed chooses")
    parser.add_argument("--round", action="store_true", help="each action once, and one long accident")
    parser.add_argument("--quick", action="store_true", help="the same without the slow actions")
    parser.add_argument("--replay", type=Path, metavar="FILE",
                        help="play the steps in this file, or in replays/FILE")
    parser.add_argument("--timeout", "--patience", type=int, default=Timeout.seconds,
                        help="seconds until a check gives up")
    parser.add_argument("--profile", action="store_true", help="only print what the run concentrates on")
    return parser.parse_args()


def play(game, options, steps):
    game.settle()
    if options.replay:
        for parts in steps:
            if game.play(parts) is None:
                game.note(f"this step is not possible now: {parts}")
    elif options.round or options.quick:
        one_round(game, options.quick)
    else:
        def is_over():
            return game.step > options.steps or time.time() > options.until
        game.play([("run", {})])
        while not is_over():
            episode(game, is_over)

    game.play([("end", {})])
    game.inspect_all()
    if "decay" in game.profile.features:
        for name in sorted(game.view.vms):
            game.scrubs_clean(name)
    if game.worlds[0].backups and game.view.vms and not options.quick:
        check_damaged_destination(game)
        if "office" not in game.profile.features:
            game.check_retention()


def main():
    options, steps = parse_options(), []
    Timeout.seconds = options.timeout
    profile = profile_of(options.seed, options.accident)
    if options.round or options.quick:
        profile = round_profile(options.seed, options.quick)
    if options.replay:
        stored = Path(__file__).with_name("replays") / options.replay
        profile, steps = read_steps(options.replay if options.replay.exists() else stored)
    print(profile, flush=True)
    if options.profile:
        return 0

    game = Game(profile)
    try:
        if game.lab.machines.disk_bytes:
            game.lab.machines.install_disks()
            game.lab.end_suspicion()
        play(game, options, steps)
    except Failure as failure:
        game.say(f"FAULT in step {len(game.played)}: {failure}")
        print("---- the steps, for --replay", profile, *game.played, "----", sep="\n")
        return 1

    if os.environ.get("PPN_COMMANDS"):  # as note_command of tests/lib/lab.sh
        with open(os.environ["PPN_COMMANDS"], "a") as notes:
            notes.write("".join(f"{command}\n" for command in game.lab.succeeded))
    acknowledged = sum(bool(write.acknowledged) for write in game.lab.guests.history.writes)
    game.say(f"{len(game.played)} steps and {acknowledged} acknowledged writes agree with the model")
    return 0


if __name__ == "__main__":
    sys.exit(main())
