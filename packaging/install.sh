#!/bin/sh
# Installs or updates djdns on Linux and macOS: picks the file for this machine, verifies its checksum, and installs it.
# `sh install.sh --help` lists the options. Nothing runs before the last line, so a truncated copy changes nothing.

# `packaging/build --address` writes the address of a release here.
published=''

usage() {
    cat <<'END'
Installs or updates djdns.

Usage: sh install.sh [--to DIRECTORY | --deb] [SOURCE]

  SOURCE          The address or directory with the files of a release
                  [default: the release that published this script, or else the script's directory]
  --to DIRECTORY  Install only the program, into this directory
  --deb           Install the Debian package, which starts djdns as a service

By default the program goes to ~/.local/bin. For root it goes to /usr/local/bin, except on Debian
and Ubuntu with systemd, where root gets the package. On Linux, djdns is added to the menu of programs.
END
}

# Prints each argument as a line, and exits.
fail() {
    printf 'install.sh: ' >&2
    printf '%s\n' "$@" >&2
    exit 1
}

has() { command -v "$1" >/dev/null 2>&1; }

# Whether the system's own programs are 32-bit. Raspberry Pi OS runs such programs on a 64-bit kernel.
has_32_bit_userland() {
    if has getconf; then
        [ "$(getconf LONG_BIT)" = 32 ]
    else
        # The fifth byte of an ELF file is its class.
        [ "$(od -An -j4 -N1 -tu1 /bin/sh | tr -d ' ')" = 1 ]
    fi
}

# Sets $platform, which is part of the program's file name.
detect_platform() {
    system=$(uname -s) processor=$(uname -m)
    case $system:$processor in
        Linux:x86_64) platform=linux-x86_64 ;;
        Linux:aarch64 | Linux:arm64)
            # A 32-bit systemd forbids the system calls of a 64-bit service.
            if has_32_bit_userland; then platform=linux-armv7; else platform=linux-aarch64; fi
            ;;
        Linux:armv7* | Linux:armv8*) platform=linux-armv7 ;;
        Darwin:arm64) platform=macos-aarch64 ;;
        Darwin:x86_64)
            # Under Rosetta, uname reports an Intel processor.
            translated=$(PATH=$PATH:/usr/sbin sysctl -n sysctl.proc_translated 2>/dev/null) || true
            if [ "$translated" = 1 ]; then platform=macos-aarch64; else platform=macos-x86_64; fi
            ;;
        MINGW* | MSYS* | CYGWIN*) fail "this script is for Linux and macOS" "On Windows, run install.ps1 in PowerShell" ;;
        *)
            fail "there is no djdns program for $system on $processor" \
                "Programs exist for Linux on x86-64, 64-bit ARM and ARMv7, for macOS and for Windows"
            ;;
    esac
}

# Copies the file $1 of the release to the path $2.
fetch() {
    case $source in
        http://* | https://*)
            if has curl; then
                # A redirect may not leave https.
                curl --fail --silent --show-error --location --globoff --proto "=https,${source%%:*}" \
                    --connect-timeout 30 --speed-limit 1 --speed-time 60 --output "$2" "$source/$1"
            elif has wget; then
                wget -q -T 60 -t 2 -O "$2" "$source/$1"
            else
                fail "cannot download, because neither curl nor wget is installed"
            fi
            ;;
        # Unlike cp, this does not copy the quarantine mark that a browser sets on macOS.
        *) cat <"$source/$1" >"$2" ;;
    esac || fail "cannot get $source/$1" "Nothing was installed"
}

# Prints the SHA-256 hash of standard input.
sha256() {
    if has sha256sum; then
        sha256sum
    elif has shasum; then
        shasum -a 256
    else
        openssl dgst -sha256 -r
    fi | cut -d ' ' -f 1
}

# Sets $file and $expected from the line of SHA256SUMS whose file name matches the pattern $1.
find_file() {
    while read -r expected file; do
        # shellcheck disable=SC2254
        case $file in
            */*) ;;
            $1) return ;;
        esac
    done <"$work/SHA256SUMS"
    fail "this release has no file $1" "It is not listed in $source/SHA256SUMS"
}

# Downloads the file that matches the pattern $1 to $work/$file, and verifies it.
fetch_verified() {
    fetch SHA256SUMS "$work/SHA256SUMS"
    find_file "$1"
    echo "Getting $source/$file"
    fetch "$file" "$work/$file"
    [ "$(sha256 <"$work/$file")" = "$expected" ] \
        || fail "$file does not match its checksum, so nothing was installed" \
            "The file is incomplete or was changed. Download it again"
}

has_package() { has dpkg-query && dpkg-query -W -f '${Status}' djdns 2>/dev/null | grep -q ' installed$'; }

# Whether there is a package for this system. Sets $architecture.
supports_package() {
    has apt-get && has dpkg && architecture=$(dpkg --print-architecture) || return 1
    case $platform:$architecture in
        linux-x86_64:amd64 | linux-aarch64:arm64 | linux-armv7:armhf) ;;
        *) return 1 ;;
    esac
}

# An update keeps the way in which djdns was installed.
prefers_package() {
    has_package || { [ "$user" = 0 ] && [ ! -e /usr/local/bin/djdns ] && [ -d /run/systemd/system ] && supports_package; }
}

# Says what to do if the command `djdns` is not the program $1.
check_path() {
    found=$(command -v djdns) || true
    if [ -z "$found" ]; then
        printf '\n%s\n' "${1%/*} is not in your PATH. Run this line, and add it to your shell's profile:"
        # shellcheck disable=SC2016
        printf '  export PATH="%s:$PATH"\n' "$(printf '%s\n' "${1%/*}" | sed 's/["$`\\]/\\&/g')"
    elif ! cmp -s "$found" "$1"; then
        printf '\n%s\n' "The command \`djdns\` still runs another version, $found. Remove that file."
    fi
}

install_package() {
    supports_package || fail "there is no Debian package for this system" "Run the script without --deb"
    [ "$user" = 0 ] || fail "only root can install or update the Debian package" \
        "Run the script with sudo, or install only the program with --to DIRECTORY"
    fetch_verified "djdns_*_$architecture.deb"
    # apt reads the file as a user of its own. Standard input may be this script, so dpkg must not ask about a changed configuration.
    chmod 755 "$work"
    DEBIAN_FRONTEND=noninteractive apt-get install -q -y --reinstall --no-install-recommends \
        -o Dpkg::Options::=--force-confold "$work/$file" </dev/null || fail "apt-get could not install $file, see above"
    echo "Installed $(/usr/bin/djdns --version) as a Debian package."
    check_path /usr/bin/djdns
    printf '\n%s\n' "To use the service, join its group and log in again: sudo usermod -aG djdns ${SUDO_USER:-USER}"
    echo "To make it this machine's nameserver: djdns system enable"
}

# The service has its own copy of the program. Standard input may be this script, so the password is read from the terminal.
update_service() {
    input=/dev/null
    if [ -t 2 ]; then input=/dev/tty; fi
    "$program" system update <"$input" || echo "The service still runs the previous version. To update it, run \`djdns system enable\`."
}

# Under sudo, the daemon is that of the user who called sudo. The exit code 4 means that no daemon runs.
restart_daemon() {
    set -- "$program" serve --restart
    if [ "$user" = 0 ] && [ "${SUDO_USER:-root}" != root ]; then
        # sudo drops this variable, without which `systemctl --user` cannot reach the unit of `djdns autostart`.
        if [ "$system" = Linux ] && [ -n "${SUDO_UID:-}" ]; then set -- env "XDG_RUNTIME_DIR=/run/user/$SUDO_UID" "$@"; fi
        set -- sudo -H -u "$SUDO_USER" "$@"
    fi
    status=0
    said=$("$@" 2>&1 </dev/null) || status=$?
    case $status in
        0) printf '%s\n' "$said" ;;
        4) ;;
        *) printf '%s\n' "$said" "The daemon was not restarted. To try again, run \`djdns serve --restart\`." ;;
    esac
}

install_program() {
    case $directory:$platform in :linux-*) menu=yes ;; *) menu=no ;; esac
    if [ -z "$directory" ] && [ "$user" = 0 ]; then
        directory=/usr/local/bin
    elif [ -z "$directory" ]; then
        [ -n "${HOME:-}" ] || fail "\$HOME is not set" "Choose a directory with --to DIRECTORY"
        directory=$HOME/.local/bin
    fi
    case $directory in
        /*) ;;
        *) directory=$PWD/$directory ;;
    esac
    program=${directory%/}/djdns
    [ ! -d "$program" ] || fail "$program is a directory" "Choose another directory with --to DIRECTORY"
    fetch_verified "djdns-$platform"

    # The new file is tried in its final directory, because /tmp may forbid running programs.
    if ! mkdir -p "$directory" 2>/dev/null || ! staged=$(mktemp "$directory/.djdns.XXXXXX" 2>/dev/null); then
        fail "cannot write to $directory" "Choose another directory with --to DIRECTORY, or run the script as root"
    fi
    cat "$work/$file" >"$staged" || fail "cannot write to $directory, so nothing was installed"
    chmod 755 "$staged"
    # The signature then covers the program's Info.plist, by which macOS names it when it asks for a permission.
    [ "$system" != Darwin ] || codesign --force --sign - "$staged" 2>/dev/null || true
    version=$("$staged" --version </dev/null) || fail "$file does not run on this machine, so nothing was installed"
    if [ -e "$program" ]; then updated=yes; else updated=no; fi
    # A rename does not disturb a running daemon, and never leaves half a program.
    mv -f "$staged" "$program" || fail "cannot replace $program"

    printf '%s\n' "Installed $version as $program."
    # The program explains a failure, and works without the entry.
    [ "$menu" = no ] || "$program" menu </dev/null || true
    if [ -d /Library/djdns-service ] || grep -qsF "\"program\": \"$program\"" /var/lib/djdns-system/service.json; then
        update_service
    elif [ "$updated" = yes ]; then
        restart_daemon
    fi
    check_path "$program"
    [ "$updated" = yes ] || printf '\n%s\n' "Next, run \`djdns open\` to found or join a page in your browser."
}

parse_arguments() {
    source='' directory='' package=no
    while [ "$#" -gt 0 ]; do
        case $1 in
            -h | --help) usage; exit ;;
            --deb) package=yes ;;
            --to)
                [ -n "${2:-}" ] || fail "--to needs a directory"
                directory=$2
                shift
                ;;
            -*) fail "unknown option \`$1\`" "See \`sh install.sh --help\`" ;;
            *)
                [ -z "$source" ] || fail "give only one address or directory"
                source=$1
                ;;
        esac
        shift
    done
    [ "$package" = no ] || [ -z "$directory" ] || fail "--deb and --to cannot be combined"

    source=${source:-$published}
    # In a pipe, $0 is the shell.
    if [ -z "$source" ] && [ "${0##*/}" = install.sh ] && [ -f "$(dirname "$0")/SHA256SUMS" ]; then
        source=$(dirname "$0")
    fi
    source=${source%/}
    case $source in
        '') fail "this copy of the script has no download address" "Give the address or directory of a release: sh install.sh SOURCE" ;;
        https://*) ;;
        http://*) echo "Warning: over http, the checksum detects damage but not an attacker on the network." >&2 ;;
        *) [ -d "$source" ] || fail "$source is neither a directory nor an http or https address" ;;
    esac
}

main() {
    set -eu
    umask 022
    parse_arguments "$@"
    detect_platform
    has sha256sum || has shasum || has openssl || fail "cannot verify a download without sha256sum, shasum or openssl"
    user=$(id -u) staged=''
    work=$(mktemp -d)
    trap 'rm -rf "$work"; [ -z "$staged" ] || rm -f "$staged"' EXIT
    trap 'exit 1' HUP INT TERM
    if [ "$package" = yes ] || { [ -z "$directory" ] && prefers_package; }; then
        install_package
    else
        install_program
    fi
}

{ main "$@"; }
