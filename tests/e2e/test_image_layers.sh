#!/bin/bash
# Scripts and container images become layers that run.  The base python is built in the user's cache if it is missing, which needs a
# Debian mirror.  Everything else is made here.
# usage: test_image_layers.sh DIRECTORY with the programs
set -u
# shellcheck source=tests/e2e/cli.sh
. "$(dirname "$0")/cli.sh"
needs namespaces mkfs.erofs skopeo umoci apt-get python3 pip3 jq
dsdn=$(realpath "$1")/dsdn
work=$(mktemp -d)
trap 'chmod -R u+rwX "$work"; rm -rf "$work"' EXIT
cd "$work" || exit 1
export DSDN_HOME=$work/home DSDN_ISOLATION=sandbox PIP_NO_INDEX=1
succeeds python3 "$tests_folder/e2e/make_images.py"

run() { ends 0 "$dsdn" run --local --fast "$@"; }
build() { ends 0 "$dsdn" image build --json "$@"; }
layers() { jq -r ".details.images[0].layers | $1" out; }
refused() { # STATUS SOURCE MESSAGE
    ends "$1" "$dsdn" image build "$2"
    says "$3" err
}

# ---- Python ----

mkdir p
printf -- '--find-links ../wheels\ngreeter\n' >p/requirements.txt
cat >p/main.py <<'END'
import os, ssl, subprocess, zoneinfo, native
native.main()
print(subprocess.check_output(["bash", "-c", "greeter | tr a-z A-Z"], text=True))
print("compiled", [open(module.__cached__, "rb").read()[4] for module in (ssl, native)], os.listdir("/app"))
assert ssl.create_default_context().get_ca_certs() and zoneinfo.ZoneInfo("Asia/Jakarta")
END
run p/main.py
says "native cp313"
says "GREETER PY3"
says "compiled [1, 1] ['main.py']"

build p/main.py
requirements=$(layers '.[1].hash')
echo '# an edit' >>p/main.py
build p/main.py
! file_has building err || fail "an edit has rebuilt a layer"
[ "$(layers '.[2].size')" -le 8192 ] || fail "the script's layer is large: $(<out)"
build p/main.py --refresh
says "building the layer" err
[ "$(layers '.[1].hash')" = "$requirements" ] || fail "the same wheels give another layer"

echo outdated >>p/requirements.txt
refused 1 p/main.py "outdated has no wheel for Python 3.13"

# ---- an image that extends the base ----

ends 0 "$dsdn" image export python oci:image:app --local --json
for layer in first second; do succeeds umoci raw add-layer --image image:app $layer.tar; done
# shellcheck disable=SC2016
succeeds umoci config --image image:app --config.workingdir /srv --config.env 'WORD=two words' --config.entrypoint sh --config.entrypoint -c \
    --config.entrypoint 'echo "$0 $WORD $PWD $HOME"; find . | sort | xargs; cat linked /etc/issue; stat -c %Y linked' --config.cmd default
printf '%s\n' 'default two words /srv /root' '. ./closed ./closed/unreadable ./emptied ./emptied/new ./linked' 'read anyway' replaced 1700000000 >expected
run oci:image:app
cmp -s out expected || fail "the image prints: $(<out)"
run oci:image:app -- given
says "given two words"
build oci:image:app
difference=$(tar -xOf first.tar | wc -c)
[ "$(layers length)" = 2 ] && [ "$(layers '.[1].size')" -le $((difference * 12 / 10)) ] || fail "for $difference bytes: $(<out)"

if can_run "the comparison with crun" crun; then
    succeeds umoci unpack --rootless --image image:app bundle
    jq '.process.terminal = false | .process.capabilities[] += ["CAP_DAC_OVERRIDE"]' bundle/config.json >config && mv config bundle/config.json
    if crun --root "$work/crun" --cgroup-manager=disabled run --bundle bundle reference >out 2>err; then
        cmp -s out expected || fail "crun prints: $(<out)"
    else
        skip_part "the comparison with crun" "$(head -1 err)"
    fi
fi

succeeds umoci raw add-layer --image image:app deleting.tar
succeeds umoci config --image image:app --config.user user --config.entrypoint sh --config.entrypoint -c
# shellcheck disable=SC2016
run oci:image:app -- '[ -e /usr/bin/sed ] || echo "deleted $HOME"'
says "deleted /tmp"
says "stored whole, because it lacks /usr/bin/sed" err

# ---- other forms, and refusals ----

build oci:small
small=$(layers '.[0].hash')
succeeds skopeo copy --dest-compress-format zstd oci:small oci:zstd
for form in oci-archive docker-archive; do succeeds skopeo copy oci:small $form:$form.tar; done
for reference in oci:zstd oci-archive:oci-archive.tar docker-archive:docker-archive.tar; do
    build $reference --refresh
    [ "$(layers '.[0].hash')" = "$small" ] || fail "$reference gives another layer"
done

refused 4 oci:foreign "for linux/arm64"
refused 4 oci:garbage "cannot unpack the image"
refused 4 oci:declared "at most 4 GiB"
refused 4 oci:repeating "at most 4 GiB"
refused 4 oci:expanding "at most 4 GiB"
refused 4 docker-archive:first.tar "cannot read the image"
refused 2 oci:absent "No such file"
