# shellcheck shell=bash
# Named steps, which may run side by side. The caller sets `logs` to an empty folder, and the options errexit and pipefail.
: "${logs:?}"

# step NAME COMMAND…: runs the command, unless a step has failed already.
step() {
    [[ ! -e $logs/failed ]] && run_and_record "$@"
}

# run_and_record NAME COMMAND…: shows and keeps the command's output and its time.
run_and_record() {
    local name=$1 began=$SECONDS result=passed
    shift
    echo "==> $name: $*"
    if ! "$@" 2>&1 | tee "$logs/$name.log" | sed --unbuffered "s/^/$name | /"; then
        result=FAILED
        echo "$name" >>"$logs/failed"
    fi
    printf '==> %-13s %s %4d s\n' "$name" "$result" $((SECONDS - began)) | tee --append "$logs/times"
    [[ $result == passed ]]
}

# Waits for the steps in the background. Fails if any step has failed.
join_steps() {
    wait
    [[ ! -e $logs/failed ]]
}

# Fails when a process of this build outlived the tests.
no_process_is_left() {
    local found
    if found=$(pgrep --list-full --full "^$PWD/\.build/"); then
        echo "still running: $found" >&2
        return 1
    fi
}

# without_skipping COMMAND…: also fails if the command says that this machine cannot run a suite or one of its tests.
without_skipping() {
    # Debian's awk waits for a full buffer of input, which would hide the progress of a slow step.
    "$@" 2>&1 | {
        local line found=0 pattern='^([a-z]+: )?skipped[:,]|^SKIPPED '
        while IFS= read -r line || [[ $line ]]; do
            printf '%s\n' "$line"
            [[ ! $line =~ $pattern ]] || found=1
        done
        ((!found))
    }
}

# Prints the time of each step, the unsteady tests, and the end of the output of each step that has failed.
summarise() {
    local name
    echo "==> $SECONDS s in all"
    cat "$logs/times"
    [[ ! -e $logs/unsteady ]] || cat "$logs/unsteady"
    [[ -e $logs/failed ]] || return 0
    while read -r name; do
        # `swift test` names a failed expectation when it happens, which may be thousands of lines before its end.
        grep --after-context 3 'recorded an issue' "$logs/$name.log" || true
        echo "==> $name has failed; the end of $logs/$name.log:"
        tail --lines 60 "$logs/$name.log"
    done <"$logs/failed"
}
