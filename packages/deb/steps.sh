#!/usr/bin/env bash
# What packages/deb/test.sh does in its container: installs, upgrades and removes the package as an administrator would.
# /test has the packages and the laboratory's program.
set -euo pipefail
exec >/test/log 2>&1

export DEBIAN_FRONTEND=noninteractive DEBCONF_NOWARNINGS=yes USER=root

main() {
    step "install the previous release"
    install_package /test/previous.deb
    wait_until is_healthy
    /test/testbed switches --controllers 127.0.0.1:6653 --count 1 --rate 100 -o json >/test/switches.json &
    local switches=$!
    wait_until is_answered

    step "upgrade, with a switch connected"
    install_package /test/baton.deb
    is "$(baton --version)" "baton $(cat /test/version)"
    wait_until is_healthy
    wait_until is_answered

    step "reload"
    local before
    before=$(property MainPID)
    systemctl reload baton
    wait_until logged "reading the certificates and the configuration again"
    is "$(property MainPID) $(property ActiveState)" "$before active"

    step "restart"
    systemctl restart baton
    wait_until is_healthy
    wait_until is_answered
    kill "$switches"
    wait "$switches" || true
    echo "the switch: $(grep -o '"raised":[0-9]*,"answered":[0-9]*' /test/switches.json)"

    step "work within the limits of the unit"
    is "$(awk '/^(NoNewPrivs|Seccomp):/ { print $2 }' "/proc/$(property MainPID)/status" | xargs)" "1 2"
    is "$(stat -c '%U %a' /var/lib/baton)" "baton 700"
    is "$(journalctl --quiet --unit baton --grep "stays as it was")" ""

    step "complete commands and show the manual"
    is "$(complete_in_bash baton node unc)" uncordon
    for file in zsh/vendor-completions/_baton fish/vendor_completions.d/baton.fish man/man1/baton-node-drain.1.gz; do
        [ -s "/usr/share/$file" ]
    done

    step "remove: data and configuration stay"
    echo "# changed" >>/etc/baton/node.toml
    apt-get remove -qq -y baton >/dev/null
    [ ! -e /usr/bin/baton ]
    is "$(property ActiveState)" inactive
    grep -q changed /etc/baton/node.toml
    install_package /test/baton.deb
    grep -q changed /etc/baton/node.toml
    wait_until knows_the_switch

    step "purge: both are gone, the user stays"
    apt-get purge -qq -y baton >/dev/null
    for path in /var/lib/baton /etc/baton /etc/default/baton; do
        [ ! -e "$path" ]
    done
    is "$(getent passwd baton | cut -d: -f6,7)" /var/lib/baton:/usr/sbin/nologin

    step "follow the manual: install anew, restart, and join another cluster"
    dpkg-deb --extract /test/baton.deb /tmp/other
    sed -e 's/:66/:76/' -e 's#/var/lib/baton#/tmp/first#' /tmp/other/etc/baton/node.toml >/tmp/first.toml
    setpriv --reuid=baton --regid=baton --clear-groups /tmp/other/usr/bin/baton run --config /tmp/first.toml 2>/tmp/first.log &
    cd /test
    # shellcheck source=/dev/null
    . ./page.sh </dev/null
    wait_until is_healthy
    wait_until has_two_nodes
    baton status
    systemctl stop baton
    is "$(property Result)" success
}

sudo() { "$@"; }

# Makes the changes that the manual's comments describe.
sudoedit() {
    case $1 in
        *.toml) sed -i -e 's/^id = 1/id = 2/' -e '/^\[cluster\]/,$d' "$1" ;;
        *) echo 'DAEMON_OPTS="--join 127.0.0.1:7654"' >"$1" ;;
    esac
}

step() {
    echo "== $* (after $SECONDS s)"
}

install_package() {
    apt-get install -qq -y -o Dpkg::Use-Pty=0 "$1" >/dev/null
}

is() {
    [ "$1" = "$2" ] || { echo "error: expected '$2', got '$1'"; return 1; }
}

is_healthy() {
    [ "$(baton status | head -n 1)" = healthy ]
}

# Returns whether the node that runs now has answered packet-ins.
is_answered() {
    exec 3<>/dev/tcp/127.0.0.1/6656
    printf 'GET /metrics HTTP/1.0\r\n\r\n' >&3
    grep -Eq '^baton_packet_ins_total(\{.*\})? [1-9]' <&3
}

knows_the_switch() {
    baton switch list | grep -q 0000000000000001
}

has_two_nodes() {
    [ "$(baton node list | grep -c ' up ')" = 2 ]
}

property() {
    systemctl show --value --property "$1" baton
}

logged() {
    journalctl --quiet --unit baton --grep "$1" >/dev/null
}

# Prints what bash proposes for the last word.
complete_in_bash() {
    bash -c '
        . /usr/share/bash-completion/completions/baton
        COMP_WORDS=("$@") COMP_CWORD=$(($# - 1))
        _baton baton "${!#}" "${COMP_WORDS[-2]}"
        echo "${COMPREPLY[*]}"' bash "$@"
}

# Waits up to a minute until a command succeeds.
wait_until() {
    local deadline=$((SECONDS + 60))
    until ("$@") >/dev/null 2>&1; do
        [ $SECONDS -lt $deadline ] || { echo "error: waited in vain for: $*"; return 1; }
        sleep 0.1
    done
}

finish() {
    [ $? -eq 0 ] || journalctl --unit baton --lines 40 --no-pager
}

trap finish EXIT
main
echo "the package works, after $SECONDS s"
