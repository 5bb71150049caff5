# shellcheck shell=bash disable=SC2154
# The packages work on the oldest host that the lab has.

case_the_packages_watch_a_cluster_from_debian_11() {
    local top=$E2E_DIR/../.. root binary
    root=$(host_root rabbit-node3)
    grep -q '^11\.' "$root/etc/debian_version" || skip "the hosts of $RELEASE do not run Debian 11"
    use_up_lab
    "$top/tests/package"
    cp -r "${CARGO_TARGET_DIR:-$top/target}/packages" "$root/root/"
    expect "the checksums hold, and both install" inside rabbit-node3 sh -ec \
        'cd /root/packages; sha256sum -c SHA256SUMS; tar -xzf ./*.tar.gz -C /usr/local --strip-components 1; dpkg -i ./*.deb'
    declare_queue orders quorum
    for binary in /usr/local/bin/rmqtop /usr/bin/rmqtop; do
        eventually 30 "$binary sees the members and the queue" sees_the_cluster "$binary"
    done
}

# Without a configuration, rmqtop watches the broker of its own host.
sees_the_cluster() { # binary
    inside rabbit-node3 "$1" status --format json > "$out" &&
        shows '[.nodes[].state] == ["running", "running", "running"] and .broker.totals.queues == 1'
}
