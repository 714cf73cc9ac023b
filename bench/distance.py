#!/usr/bin/env python3
"""Puts over slow links: with one distant node, and while shards move between distant nodes.

    bench/distance.py --build build [--rounds 3] [--row far|moves] [--flags=FLAGS]

Runs the rows far and far-moves of large.py.
"""
import argparse
import statistics

from large_rows import distance
from large_rows.subject import standalone


def main() -> None:
    parser = argparse.ArgumentParser(description=(__doc__ or "").splitlines()[0])
    parser.add_argument("--build", required=True, help="folder with decreed")
    parser.add_argument("--rounds", type=int, default=3)
    parser.add_argument("--row", choices=("far", "moves"), help="default: both")
    parser.add_argument("--flags", type=str.split, default=[], help="for decreed, in the row moves")
    options = parser.parse_args()
    if options.row != "moves":
        rounds = [list(distance.far(standalone(options.build))) for _ in range(options.rounds)]
        near, far, ratio = (statistics.median(one.value for one in figures)
                            for figures in zip(*rounds))
        print(f"put p90: {near:.1f} ms with no distant node, {far:.1f} ms with one; "
              f"ratio {ratio:.2f}")
    for _ in range(0 if options.row == "far" else options.rounds):
        puts, stages = distance.join_and_drain(standalone(options.build, options.flags))
        print(f"{len(puts.seconds)} puts, slowest {max(puts.seconds):.2f} s, "
              f"{puts.failures.total()} failed {dict(puts.failures)}; moves {dict(stages)}",
              flush=True)


if __name__ == "__main__":
    main()
