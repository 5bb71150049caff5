# shellcheck shell=bash disable=SC2154
# Several clusters in one configuration, for monitoring systems and scripts.

case_all_clusters_are_checked_and_listed_at_once() {
    only_watch
    lab_config | sed '/^default_cluster/d; s/clusters\.lab/clusters.twin/' > "$CASE_DIR/twin"
    cat "$CASE_DIR/twin" >> "$(config_file)"
    rmqtop check --all
    expect_code 0
    expect "one line for both" grep -q "^OK nothing is wrong in 2 clusters | .*'lab .*'twin " "$out"

    # Nothing listens on that port.
    cat >> "$(config_file)" << END
[clusters.gone.management]
username = "$LAB_USER"
password_file = "$LAB_STATE/password"
port = 1
[[clusters.gone.hosts]]
name = "rabbit-node1"
node = "rabbit@rabbit-node1"
END
    rmqtop --cluster gone check
    local worst=$code
    expect "a cluster that does not answer is not ok" test "$worst" -ge 2
    rmqtop check --all
    expect_code "$worst"
    expect "the first line names it" grep -qE '^[A-Z]+ 1 of 3 clusters: gone \| ' "$out"
    rmqtop check --all --format json
    expect_code "$worst"
    expect "each has its own result" shows \
        ".exit == $worst and (.clusters | map({(.cluster): .exit}) | add) == {gone: $worst, lab: 0, twin: 0}"
    rmqtop fleet --format json
    expect_code 0
    expect "a line for each" shows '.schema == 1 and (.clusters | map([.cluster, .status == "ok", .running, .members, .worst != null]) | sort)
        == [["gone", false, 0, 1, true], ["lab", true, 3, 3, false], ["twin", true, 3, 3, false]]'
}
