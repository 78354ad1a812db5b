# shellcheck shell=bash
# shellcheck disable=SC2154 # the script that sources this sets some of its variables
# tests/s3/run-clients runs this file, the commands of a client's page, and the client's file in this folder, as one script.  The working
# directory has photos/.  The first command that fails ends the script.
set -Eeo pipefail
trap 'echo "failed: $BASH_COMMAND" >&2' ERR

# Ends the script with --quick.
longer_checks() { [ -z "$quick" ] || exit 0; }

# Restarts the gateway without its spool and cache, so that what follows is read from the nodes.
forget_local_data() {
    dsdn bucket flush
    "$root/scripts/dev-run.sh" kill s3
    rm -r "$DSDN_HOME/s3/buckets"
    "$root/scripts/dev-run.sh" again s3
}

refused() { # TEXT COMMAND...: the command fails, and its output has the text
    if "${@:2}" >refusal 2>&1; then echo "not refused: ${*:2}"; return 1; fi
    grep -F -- "$1" refusal || { cat refusal; return 1; }
}

# Tries to delete a locked bucket and all its versions with the access key of the environment.  It then looks empty.
try_to_destroy() ( # BUCKET
    export RCLONE_S3_PROVIDER=Other RCLONE_S3_ENV_AUTH=true RCLONE_S3_ENDPOINT=$AWS_ENDPOINT_URL RCLONE_RETRIES=1
    refused AccessDenied rclone backend versioning ":s3:$1" Suspended
    rclone delete ":s3:$1"
    refused AccessDenied rclone delete --s3-versions ":s3:$1"
    refused AccessDenied rclone backend cleanup-hidden ":s3:$1"
    refused AccessDenied rclone purge ":s3:$1"
    rclone lsf -R ":s3:$1" >visible
    [ ! -s visible ]
)

# A time in whole seconds that is after all earlier writes, and before all later ones.
quiet_moment() {
    dsdn bucket flush >&2
    sleep 2
    date -u +%FT%TZ
    sleep 2
}
