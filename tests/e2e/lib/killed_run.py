"""Runs a command that prints a run's events as JSON lines, and kills it when it announces its nth change."""

import json
import subprocess
import sys


def main() -> None:
    left = int(sys.argv[1])
    with subprocess.Popen(sys.argv[2:], stdin=subprocess.DEVNULL, stdout=subprocess.PIPE) as process:
        for line in process.stdout or []:
            left -= json.loads(line)["what"]["event"] == "sending"
            if left == 0:
                process.kill()
                return
    sys.exit(f"the run ended by itself, with {process.returncode}")


if __name__ == "__main__":
    main()
