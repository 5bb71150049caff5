# shellcheck shell=bash
# The releases of RabbitMQ that the lab runs. Debian has four of them. The others come from conda-forge, and
# take the place of the package's files on Debian 12. Neither has 4.4, which the user supplies for Debian testing.

# shellcheck disable=SC2034 # for the files that include this one
LAB_RELEASES=(3.8 3.8.19 3.9 3.10 3.12 3.13 4.0 4.1 4.2 4.3 4.4)
SUPPLIED_RELEASE=4.4
declare -A DEBIAN_OF=([3.8]=bullseye [3.10]=bookworm [4.0]=trixie [4.3]=forky [4.4]=forky)
declare -A CONDA_OF=([3.8.19]=3.8.19 [3.9]=3.9.9 [3.12]=3.12.13 [3.13]=3.13.7 [4.1]=4.1.3 [4.2]=4.2.5)

is_from_conda() { [[ -n ${CONDA_OF[${1:-none}]:-} ]]; } # release

is_supplied() { [[ $1 == "$SUPPLIED_RELEASE" ]]; } # release

codename_of() { # release
    if is_from_conda "$1"; then echo bookworm; else echo "${DEBIAN_OF[${1:-none}]:-}" | grep .; fi
}

# Debian testing moves on, and its broker must not pass for the release that was asked for.
check_release() { # release root
    local version
    if is_from_conda "$1" || is_supplied "$1"; then return 0; fi
    version=$(dpkg-query --admindir="$2/var/lib/dpkg" -W -f '${Version}' rabbitmq-server)
    [[ ${version#*:} == "$1".* ]] ||
        die "Debian $(codename_of "$1") has RabbitMQ $version, not $1: correct DEBIAN_OF in tests/lab/lib/releases.sh"
}

conda_prefix() { printf '%s/conda/%s' "$LAB_CACHE" "${CONDA_OF[$1]}"; } # release

# Prints why this machine cannot get the release, or fails.
why_unavailable() { # release
    if is_from_conda "$1" && [[ ! -e $(conda_prefix "$1")/complete ]] && ! command -v micromamba > /dev/null; then
        echo "no micromamba on the PATH"
    elif is_supplied "$1" && [[ ! -e ${RMQTOP_LAB_BROKER:-} ]]; then
        echo "RMQTOP_LAB_BROKER names no archive or folder of RabbitMQ $1"
    else
        return 1
    fi
}

prepare_conda() ( # release
    mkdir -p "$LAB_CACHE/conda"
    is_from_conda "$1" || return 0
    prefix=$(conda_prefix "$1")
    exec 6> "$LAB_CACHE/conda.lock"
    flock 6
    [[ ! -e $prefix/complete ]] || return 0
    rm -rf --one-file-system "$prefix"
    micromamba create -q -y -p "$prefix" --override-channels -c conda-forge "rabbitmq-server=${CONDA_OF[$1]}" \
        > "$LAB_CACHE/conda.log" 2>&1 || die "micromamba could not install $1 (log: $LAB_CACHE/conda.log)"
    touch "$prefix/complete"
)

# On the disk of a host whose broker is stopped.
install_from_conda() { # host release
    local prefix lib home file
    prefix=$(conda_prefix "$2")
    lib=$(host_root "$1")/usr/lib/rabbitmq
    home=lib/rabbitmq_server-${CONDA_OF[$2]}
    rm -rf "$lib"/lib/rabbitmq_server-*
    mkdir "$lib/$home"
    cp -r "$prefix/lib/rabbitmq/sbin" "$lib/$home/"
    rm -f "$lib/$home/sbin/rabbitmq-script-wrapper"
    ln -s "$prefix"/lib/rabbitmq/{plugins,escript} "$lib/$home/"
    sed -i "s|^SYS_PREFIX=.*|SYS_PREFIX=\nexport PATH=$prefix/lib/erlang/bin:\$PATH|" "$lib/$home/sbin/rabbitmq-defaults"
    for file in "$lib/$home"/sbin/*; do ln -sfn "../$home/sbin/${file##*/}" "$lib/bin/"; done
}

# Upstream's generic Unix archive, or its unpacked folder, on the disk of a host whose broker is stopped.
install_supplied() { # host release
    local lib new version file
    lib=$(host_root "$1")/usr/lib/rabbitmq
    new=$lib/lib/supplied
    mkdir "$new"
    if [[ -d $RMQTOP_LAB_BROKER ]]; then
        cp -r "$RMQTOP_LAB_BROKER"/{sbin,escript,plugins} "$new/"
    else
        tar -xf "$RMQTOP_LAB_BROKER" -C "$new" --strip-components=1 --no-same-owner
    fi || die "$RMQTOP_LAB_BROKER is no generic Unix archive of RabbitMQ, and no folder of that shape"
    version=$(find "$new/plugins" -maxdepth 1 -name 'rabbit-*' -printf '%f' | sed 's/^rabbit-//; s/\.ez$//')
    [[ $version == "$2".* ]] || die "$RMQTOP_LAB_BROKER has RabbitMQ ${version:-of no known release}, not $2"
    rm -rf "$lib"/lib/rabbitmq_server-*
    sed -i 's|^SYS_PREFIX=.*|SYS_PREFIX=|' "$new/sbin/rabbitmq-defaults"
    mv "$new" "$lib/lib/rabbitmq_server-$version"
    for file in "$lib/lib/rabbitmq_server-$version"/sbin/*; do
        ln -sfn "../lib/rabbitmq_server-$version/sbin/${file##*/}" "$lib/bin/"
    done
    # Debian's wrapper looks for the plugins of the packaged version.
    sed -i "s/RB_VERSION=.*/RB_VERSION=$version/" "$lib/bin/rabbitmq-script-wrapper"
}

# Gives every host the command /root/install-RELEASE.
offer_release() { # release
    local host file
    prepare_conda "$1"
    for host in "${LAB_HOSTS[@]}"; do
        file=$(host_root "$host")/root/install-$1
        printf '%s\n' '#!/bin/bash -e' 'host_root() { :; }' > "$file"
        if is_supplied "$1"; then
            cp -r "$RMQTOP_LAB_BROKER" "${file%/*}/broker"
            printf '%s\n' "$(declare -f die install_supplied)" "RMQTOP_LAB_BROKER=/root/broker install_supplied here $1"
        else
            printf '%s\n' "$(declare -p CONDA_OF LAB_CACHE && declare -f conda_prefix install_from_conda)" "install_from_conda here $1"
        fi >> "$file"
        echo 'systemctl daemon-reload' >> "$file"
        chmod +x "$file"
    done
}
