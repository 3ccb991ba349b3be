# SPDX-License-Identifier: ISC
"""Decides what a run concentrates on, and which action comes next.

Uniform random steps rarely bring three things together, so a seed chooses a few features, a few favourite actions and
one long accident. Each option is scored from the seed and its own name, so a new action changes few steps of a seed.
"""
from dataclasses import dataclass
from random import Random

import actions  # noqa: F401 (these fill ACTIONS)
import advice  # noqa: F401
import failover  # noqa: F401
import members  # noqa: F401
import people  # noqa: F401
import replica_actions  # noqa: F401
import schedule  # noqa: F401
from accidents import ACCIDENTS, STRIKES
from draw import ACTIONS

FEATURES = ("encryption", "thin", "data-disks", "sync", "failover", "backups", "windows", "tuning", "firewall",
            "office", "members")
FEATURE_SHARE = 0.35
LARGER_SHARES = {"office": 0.6, "members": 0.5}  # Each of these stands for several features.
SECRETS_SHARE = 0.5  # of the runs with encryption, which also get backups
FAVOURITES, FAVOURITE_WEIGHT, ACCIDENT_WEIGHT = 4, 4, 10
PAIR_SHARE, STRIKE_SHARE = 0.15, 0.15
OFFICE_CHANGES = ("schedule", "forget", "unplug", "rename_machine", "retire_machine", "restore_by_time")
QUICK_STRIKES = ("crash", "power", "network")


@dataclass
class Profile:
    seed: str
    accident: str
    features: tuple

    def __str__(self):
        return f"seed={self.seed} accident={self.accident} features={','.join(self.features)}"


def ranked(key, weights):
    """The names in a random order, in which one with twice the weight is twice as likely to come first."""
    return sorted((name for name in weights if weights[name]),
                  key=lambda name: Random(f"{key} {name}").expovariate(weights[name]))


def profile_of(seed, accident=None):
    accident = accident or ranked(f"{seed} accident", dict.fromkeys(ACCIDENTS, 1))[0]
    features = {name for name in FEATURES
                if Random(f"{seed} {name}").random() < LARGER_SHARES.get(name, FEATURE_SHARE)}
    if "office" in features or ("encryption" in features and Random(f"{seed} secrets").random() < SECRETS_SHARE):
        features.add("backups")
    return Profile(seed, accident, tuple(sorted(features.union(ACCIDENTS[accident].features))))


def round_profile(seed, is_quick):
    return Profile(seed, "isolation", ("backups", "encryption", "office", "thin") if is_quick else FEATURES)


def random_step(game, emphasis=()):
    weights = {name: action.weight for name, action in ACTIONS.items()}
    for name in ranked(f"{game.profile.seed} favourites", weights)[:FAVOURITES]:
        weights[name] *= FAVOURITE_WEIGHT
    for name in emphasis:
        weights[name] += ACCIDENT_WEIGHT
    if not all(vm["running"] for vm in game.view.vms.values()):  # Most can go wrong while guests write.
        weights["start"] += sum(weights.values()) / 3

    random = game.random("step")
    has_partner, has_strike = random.random() < PAIR_SHARE, random.random() < STRIKE_SHARE
    partners = [name for name in ranked(f"{game.profile.seed} {game.step} partner", weights) if not ACTIONS[name].alone]
    for name in ranked(f"{game.profile.seed} {game.step}", weights):
        parts = [name]
        if has_partner and partners[0] != name:
            parts.append(partners[0])
        if has_strike:
            parts.append("strike")
        if ACTIONS[name].alone:
            parts = [name]
        if game.play([(part, {}) for part in parts]) is not None:
            return


def episode(game, is_over):
    """The long accident once, with steps around it, and then a quiet point."""
    accident, random = ACCIDENTS[game.profile.accident], game.random("episode")

    def steps(least, most, emphasis=()):
        for _ in range(random.randint(least, most)):
            if not is_over():
                random_step(game, emphasis)

    def backs_up():
        """The accident meets encrypted backup secrets, which must still work afterwards."""
        if "encryption" in game.profile.features:
            game.play([("backup", {})])

    if "office" in game.profile.features and not game.schedule.rotation and random.random() < 0.7:
        game.play([("schedule", {})])
    steps(1, 6)
    if not is_over():
        if not game.lab.backups:
            backs_up()
        game.play([("begin", {})])
    steps(2, 6, accident.meanwhile)
    for name in ("check", "takeover"):
        if random.random() < 0.7:
            game.play([(name, {})])
    game.play([("end", {})])

    steps(2, 5, accident.afterwards)
    backs_up()
    if "office" in game.profile.features:
        for name in (*random.sample(OFFICE_CHANGES, 2), "night"):
            game.play([(name, {})])
    for name in ("check", "advice", "lose_machine")[:random.choice([2, 3])]:
        game.play([(name, {})])


def one_round(game, is_quick):
    """Each possible action succeeds once, in a shuffled order. Some are interrupted, and one long accident follows."""
    random = game.random("round")
    waiting = ranked(f"{game.profile.seed} round",
                     {name: one.weight > 0 and not (is_quick and one.slow) for name, one in ACTIONS.items()})
    strikes = list(QUICK_STRIKES if is_quick else STRIKES)
    for encrypted in ("False", "True"):
        game.play([("run", {"encryption": encrypted, "sync": "False", "failover": "False"})])

    while waiting := [name for name in waiting if name not in game.succeeded and game.allows(name)]:
        name = waiting.pop(0)
        parts = [(name, {})]
        if waiting and not ACTIONS[name].alone and random.random() < PAIR_SHARE:
            parts.append((waiting[0], {}))
        if strikes and not ACTIONS[name].alone and random.random() * len(waiting) * 0.6 < len(strikes):
            parts.append(("strike", {"kind": strikes.pop()}))
        if game.play(parts) is False and len(parts) > 1:  # Alone, it may only be refused as the manual says.
            waiting.append(name)

    for name, choices in (("check", {}), ("begin", {"node": "home"}), ("resize", {}), ("takeover", {}), ("end", {}),
                          ("open_old_disk", {}), ("check", {})):
        game.play([(name, choices)])
