#!/usr/bin/env bash
# Runs the tests of rabbit-hole, a Go client of the HTTP API, with the ports of this broker.
# Usage: rabbit-hole.sh FOLDER_TO_WORK_IN HTTP_PORT AMQP_PORT
set -eu

folder=$1
http=$2
amqp=$3
version=v3.6.0
api=http://127.0.0.1:$http/api

put() { curl --silent --show-error --fail --user guest:guest --request PUT "$api/$1" --data "$2"; }

mkdir -p "$folder"
(cd "$folder" && { [ -e go.mod ] || go mod init judge >/dev/null 2>&1; })
source=$(cd "$folder" && go mod download -json "github.com/michaelklishin/rabbit-hole/v3@$version" |
  sed -n 's/.*"Dir": "\(.*\)".*/\1/p')
rm -rf "$folder/tests"
cp -r "$source" "$folder/tests"
chmod -R u+w "$folder/tests"
cd "$folder/tests"
sed -i "s/127\.0\.0\.1:15672/127.0.0.1:$http/; s/localhost:5672/127.0.0.1:$amqp/
  s/\([Lt](\|listener\/\)5672/\1$amqp/; s/Listener(5672)/Listener($amqp)/; s/To(5672)/To($amqp)/" \
  rabbithole_test.go health_checks_test.go
# The broker runs the links that these tests define, and they should stay on this machine.
sed -i -E 's#amqp://128\.0\.0#amqp://127.0.1#; s#amqp://(example\.com|server-name)#amqp://127.0.2.1#' rabbithole_test.go

# What its tests expect to be there.
put users/policymaker '{"password": "policymaker", "tags": "policymaker"}'
put permissions/%2F/policymaker '{"configure": ".*", "write": ".*", "read": ".*"}'
put vhosts/rabbit%2Fhole '{}'
put permissions/rabbit%2Fhole/guest '{"configure": ".*", "write": ".*", "read": ".*"}'
put cluster-name '{"name": "rabbitmq@localhost"}'

GOMEGA_DEFAULT_EVENTUALLY_TIMEOUT=15s go test -count=1 . "${@:4}"
