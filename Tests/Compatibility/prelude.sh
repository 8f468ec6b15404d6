# shellcheck shell=bash
# The functions that the lists of calls use.
set -eo pipefail
# A job that outlives a failed call would hold its output open.
trap 'jobs -pr | xargs --no-run-if-empty kill || true' EXIT

# configure LINE…: writes cluster.yaml, with the ports of the test.
configure() {
    printf '%s\n' "base_port: $P0" "$@" >cluster.yaml
}

# template: makes the smallest node template.
template() {
    mkdir -p templates/node
    echo 'PORT={{port}}' >templates/node/.env.template
}

# http URL [CURL OPTION…]: prints the body of the answer, then its status.
http() {
    curl --silent --show-error --write-out '\nHTTP %{http_code}\n' "$@"
}

# api PATH [CURL OPTION…]: the same for the control socket.
api() {
    http "http://localhost$1" --unix-socket .supervisor/control.sock "${@:2}"
}

# talk PORT TYPE MESSAGE…: sends WebSocket messages to a node, and prints its messages up to the first of this type.
talk() {
    python3 "$PROMISES/talk.py" "$@"
}

# eventually COMMAND…: repeats a command until it succeeds.
eventually() {
    until "$@"; do
        ((SECONDS < 20)) || return 1
        sleep 0.02
    done
}
