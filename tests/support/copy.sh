# A scratch copy of this machine for scripts that install programs or change its settings: an overlay, gone afterwards.
# A script sources this file, which starts the script again in namespaces of its own. Takes root, and `unshare` of
# util-linux.
#
#   in_copy COMMAND…     runs a command in the copy
#   $copy                its root directory

fail() { printf '%s: %s\n' "${0##*/}" "$*" >&2; exit 1; }
in_copy() { chroot "$copy" /usr/bin/env DEBIAN_FRONTEND=noninteractive "$@"; }

if [ "${copy:-}" = "" ]; then
    if [ "${IN_NAMESPACES:-}" = "" ]; then
        IN_NAMESPACES=yes exec unshare --mount --pid --fork --kill-child "$0" "$@"
    fi
    # `tests/run --install` takes this lock. If it replaced a file of dpkg below the overlay, dpkg would fail in the copy.
    exec 9<"$(dirname "${BASH_SOURCE[0]}")/need"
    flock --shared 9

    scratch=$(mktemp -d)
    mount -t tmpfs tmpfs "$scratch"
    mkdir "$scratch"/{upper,work,root}
    mount -t overlay overlay -o "lowerdir=/,upperdir=$scratch/upper,workdir=$scratch/work" "$scratch/root"
    copy=$scratch/root
    mount -t proc proc "$copy/proc"
    mount --rbind /dev "$copy/dev"
    mount -t tmpfs tmpfs "$copy/run"
    mount -t tmpfs tmpfs "$copy/tmp"
    # The overlay leaves out other mounts. Docker mounts these files, and systemd-resolved keeps resolv.conf in /run.
    for file in /etc/resolv.conf /etc/hosts; do
        [ ! -e "$file" ] || cp --dereference --remove-destination "$file" "$copy$file"
    done
    export copy
    # What `install_here` installs comes from the machine's own archive. After that no packet leaves the copy.
    if declare -F install_here > /dev/null; then install_here 9<&-; fi
    exec 9<&-

    status=0
    unshare --net "$0" "$@" || status=$?
    umount -lR "$scratch"
    rmdir "$scratch"
    exit "$status"
fi
ip link set lo up
# Without any network, systemd-resolved asks no server at all.
ip link add near type bridge
ip address add 10.77.0.1/24 dev near
ip link set near up
