#!/usr/bin/env bash
# Usage: test/package/service.sh ./warren_VERSION_ARCH.deb
# Installs, crashes, upgrades and purges the Debian package. Run it as root, on a disposable machine with systemd.
set -euxo pipefail
if [ -e /var/lib/warren ]; then
  echo 'This machine has data of Warren, so it is not disposable.' >&2
  exit 1
fi

main_pid() { systemctl show --property MainPID --value warren; }
has_message() { warren await_startup && warren list_queues name messages | grep -P '^kept\t1$'; }

apt-get install --yes "$1"
systemctl is-enabled warren
warren await_startup
test "$(ps -o user= "$(main_pid)")" = warren
test "$(stat -c '%U %a' /var/lib/warren)" = 'warren 700'
grep -E '^Max core file size +0 +0' "/proc/$(main_pid)/limits"
findmnt --task "$(main_pid)" --noheadings --output OPTIONS / | grep '^ro'

warren declare queue name=kept durable=true
warren publish routing_key=kept payload=hello 'properties={"delivery_mode": 2}'
before=$(main_pid)
systemctl reload warren
has_message
test "$(main_pid)" = "$before"

kill -KILL "$before"
has_message

apt-get install --yes --reinstall "$1"
has_message

apt-get purge --yes warren
test -f /var/lib/warren/clean-stop
test ! -e /usr/lib/warren
