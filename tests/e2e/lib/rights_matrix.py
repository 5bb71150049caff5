"""Plans every runbook under every configuration, and compares the outcome with what `rmqtop rights` says.

A runbook that it calls missing must be refused for a right. Any other must fare as it does with the first
configuration, which has every right: no fact that this login cannot get may refuse it.
"""

import json
import re
import subprocess
import sys
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

USAGE = "usage: rights_matrix.py RMQTOP EXPORT CONFIGURATION..."
NODE = "rabbit@rabbit-node3"
MESSAGES = Path(__file__).resolve().parents[2] / "fixtures/messages/format-1.jsonl"
CHECKS_OF_RIGHTS = {"P20", "P37", "P38", "P98", "P105", "P106", "P108"}
# What rights.sh has declared in the virtual host `shop`. Other runbooks take a node, or nothing.
ARGUMENTS = {
    "alarm-relief": f"{NODE} memory=60",
    "bind": "amq.direct --to spare --key new --vhost shop",
    "channel-limit": "500 --user guest",
    "connection-close": "--user USER",
    "connection-limit": "500 --vhost shop",
    "definitions-restore": "EXPORT",
    "exchange-declare": "new --type topic --vhost shop",
    "exchange-delete": "sales --vhost shop",
    "forget-offline": f"{NODE} --on rabbit@rabbit-node1",
    "lb-server": "mq-node3 drain",
    "link-restart": "relay --vhost shop",
    "mirror-majority": "--vhost shop --pattern ^none",
    "mirror-sync": "orders --vhost shop",
    "node-type": f"{NODE} ram",
    "permission-clear": "guest --vhost shop",
    "permission-set": "guest --read ^orders --vhost shop",
    "policy-clear": "cap --vhost shop",
    "policy-set": 'wide --vhost shop --pattern ^orders --priority 3 --definition {"max-length":900}',
    "publish": "sales --body 1 --vhost shop",
    "queue-declare": "new --vhost shop",
    "queue-delete": "orders --vhost shop",
    "queue-export": "orders --vhost shop --output EXPORT.new",
    "queue-import": "MESSAGES --to spare --vhost shop",
    "queue-limit": "500 --vhost shop",
    "queue-look": "orders --vhost shop",
    "queue-move": "orders --to spare --vhost shop",
    "queue-purge": "orders --vhost shop",
    "queue-redeclare": "spare --argument x-max-length=900 --vhost shop",
    "queue-replay": "orders --vhost shop",
    "quorum-migrate": "spare --vhost shop --clients-ready",
    "recover-partition": f"--trust {NODE}",
    "rename-cluster": "renamed",
    "run-undo": "20200101-000000-0000",
    "service": "rabbit-node2 haproxy reload",
    "shovel-delete": "relay --vhost shop",
    "shovel-set": "new --from orders --to spare --vhost shop",
    "tap": "--exchange sales --vhost shop",
    "unbind": "sales --to spare --vhost shop",
    "upgrade": "--to 4.3 --install-command true",
    "upstream-delete": "none --vhost shop",
    "upstream-set": "new --from-url amqp:///shop --vhost shop",
    "user-delete": "guest",
    "user-set": "guest --tags monitoring",
    "vhost-create": "new",
    "vhost-delete": "shop",
    "vhost-start": "shop",
}


def call(*words: str) -> subprocess.CompletedProcess[str]:
    return subprocess.run([sys.argv[1], *words], stdin=subprocess.DEVNULL, capture_output=True, text=True, check=False)


def arguments(runbook: str, config: str) -> list[str]:
    usage = re.search(r"Usage: .*", call("plan", runbook, "--help").stdout)
    usual = NODE if usage and "<NODE>" in usage[0] else ""
    user = Path(config).stem.split("-")[1]
    words = ARGUMENTS.get(runbook, usual).replace("EXPORT", sys.argv[2]).replace("MESSAGES", str(MESSAGES))
    return words.replace("USER", user).split()


def outcome(config: str, runbook: str) -> tuple[str, str]:
    """`planned`, `denied` for a right, or `refused` for the state of the cluster; and the reason."""
    ended = call("--config", config, "plan", runbook, *arguments(runbook, config), "--format", "json")
    if ended.returncode == 0:
        return "planned", ""
    if ended.returncode != 2:
        return f"exit {ended.returncode}", ended.stderr
    refusal = json.loads(ended.stdout)["refusal"]
    failed = {it["id"] for it in refusal["preflight"] if it["verdict"] == "failed"}
    return "denied" if failed & CHECKS_OF_RIGHTS else "refused", refusal["reason"]


def allowed(standing: dict[str, str], best: str) -> set[str]:
    """The outcomes that agree with what `rights` says, if the first configuration had the outcome `best`."""
    if standing["state"] == "missing":
        # The run to undo does not exist, which a probe can see before any right is needed.
        return {"denied", best} if standing["runbook"] == "run-undo" else {"denied"}
    # It said beforehand that some actions of this runbook need more.
    needs_more = standing["state"] == "there" and "administrator" in (standing["reason"] or "")
    return {best} & {"planned", "refused"} | ({"denied"} if needs_more else set())


def main() -> int:
    if len(sys.argv) < 4:
        sys.exit(USAGE)
    faults, plans, best = [], 0, {}
    for config in sys.argv[3:]:
        said = json.loads(call("--config", config, "rights", "--format", "json").stdout)["runbooks"]
        with ThreadPoolExecutor(2) as pool:
            outcomes = list(pool.map(lambda it, config=config: outcome(config, it["runbook"]), said))
        for standing, (seen, reason) in zip(said, outcomes):
            runbook = standing["runbook"]
            if seen not in allowed(standing, best.setdefault(runbook, (seen, reason))[0]):
                faults.append(f"{Path(config).stem}, {runbook}: rights says {standing}; the plan: {seen} {reason}; "
                              f"with every right: {best[runbook]}")
        plans += len(said)
        print(Path(config).stem, "plans", *(it["runbook"] for it, (seen, _) in zip(said, outcomes) if seen == "planned"))
    print(*faults, f"{plans} plans, {len(faults)} differ from what rights says", sep="\n")
    return int(bool(faults) or not plans)


if __name__ == "__main__":
    sys.exit(main())
