#!/bin/bash
# The portable archive: an ordinary user unpacks it in a system that has only glibc, audits a ticket with an HTTPS witness, loads a
# catalogue and restores a backup.  With ROOT, the system is that one (see fresh-debian), and is not changed.
# usage: test_portable_archive.sh DIRECTORY with the programs [ROOT]
# shellcheck disable=SC2016
set -u
# shellcheck source=tests/e2e/cli.sh
. "$(dirname "$0")/cli.sh"
# shellcheck source=tests/e2e/scheduler.sh
. "$(dirname "$0")/scheduler.sh"
needs namespaces dpkg-query "$1/../verifier/dist/verifier.html"
bin=$(realpath "$1") source_dir=$(realpath "$tests_folder/..") root=${2:+$(realpath "$2")}
work=$(realpath "$(in_memory)") front=''
export LC_ALL=C DSDN_BLOCK_MS=200 DSDN_PORTS=$port_range DSDN_BIN=$bin DSDN_DEV=$work/dev
trap '"$source_dir/scripts/dev-run.sh" stop; clean_up $front' EXIT
cd "$work" || exit 1
umask 022

# ---- two runs give the same bytes
mkdir home again
export SOURCE_DATE_EPOCH=1700000000 # a commit may come between them
(cd home && cmake -P "$bin/../packaging/archive.cmake") || exit 1
(cd again && umask 077 && TZ=EAST-13 cmake -P "$bin/../packaging/archive.cmake" >/dev/null) || exit 1
succeeds diff -r home again
succeeds sh -c 'cd home && sha256sum --check ./*.sha256'
archive=$(basename home/*.tar.gz) folder="my programs/dsdn-linux-$(uname -m)"

# ---- the system; its /home and /etc are ./home and ./etc
of_glibc='(ld-linux[^ /]*|lib(c|m|dl|rt|pthread|resolv))\.so\.[0-9]+'
user=(--map-user=1000 --map-group=1000) isolated=(unshare --mount --map-root-user)
[ "$(id -u)" != 0 ] || user=(--setuid=1000 --setgid=1000) isolated=(unshare --mount)
inside() { # [VARIABLE=VALUE...] PROGRAM ARGUMENT...
    [ "$(id -u)" != 0 ] || chown -hR 1000:1000 home
    timeout "$patience" "${isolated[@]}" sh -ec '
        for folder in /proc /dev ./home ./etc; do mount --rbind $folder "$0/$folder"; done
        exec unshare --root="$0" --wd=/home "$@"' "$root" "${user[@]}" /usr/bin/env -i HOME=/home PATH=/home/bin:/usr/bin "$@"
}
mkdir home/bin "home/my programs"
if [ -n "$root" ]; then
    cp -a "$root/etc" etc && rm -rf etc/ssl/certs
    ends 0 inside tar -xf "$archive" -C "my programs"
else
    root=$work/root
    mkdir -p etc root/{proc,dev,home,etc} && mkdir -m 1777 root/tmp
    { echo /usr/bin/env && ldd "$bin/dsdn" | grep -oE "/[^ ]*/$of_glibc"; } | xargs cp -L --parents -t root
    ends 0 tar -xf "home/$archive" -C "home/my programs"
fi
ln -s "../$folder"/bin/{dsdn,dsdn-replay} home/bin

# ---- what it has and lacks
for program in "home/$folder"/{bin,libexec/dsdn}/*; do
    [[ $program != */dsdn-guest ]] || continue # static
    ends 0 inside LD_TRACE_LOADED_OBJECTS=1 "/$program"
    says "=> /home/$folder/"
    ! grep '=>' out | grep -vE "=> /home/|$of_glibc" || fail "$program does not take these libraries from the archive"
done
glibc=$(readelf -V "home/$folder"/{bin,lib,libexec/dsdn}/* | sed -nE 's/.*Name: GLIBC_([0-9.]+) .*/\1/p' | sort -V | tail -1)
says "glibc $glibc or later" "home/$folder/README"
says ": openssl 3." "home/$folder/licenses/SOURCES"
while IFS=: read -r package _; do
    [ -s "home/$folder/licenses/$package" ] || fail "$package has no licence"
done <"home/$folder/licenses/SOURCES"
ends 2 inside dsdn dev start
says "the portable archive has no servers, so install the package or build them" err

# The base `wasi` takes its interpreter's libraries from the archive.
if [ "$(uname -m)" = x86_64 ]; then
    mkdir base
    succeeds env -C base bash "$source_dir/products/compute/client/images/base.sh" wasi lists "$work/home/$folder/libexec/dsdn/dsdn-wasi"
    unshare --map-root-user --root=base/root /usr/bin/dsdn-wasi &>out
    says "usage"
fi

# ---- logs from a real Celestia chain
example=$folder/examples/celestia-network
ends 0 inside dsdn-replay --verify "$example/log.dsdn" --genesis "$example/genesis.json" \
    --trusted-header 288:819d6c556662b775b8502d557f6d80450dd96e731716443332372b538aa9697e
says canonical
cp "$source_dir"/examples/celestia-log/{log.dsdn,genesis.json} home
ends 0 inside dsdn-replay --verify log.dsdn --genesis genesis.json --expect-root 01d989be0726def2ef7a7be26f45e068a81feb4c0568d4fde32ef2c5eb87725e
says canonical
ends 0 inside dsdn-replay capsule log.dsdn --genesis genesis.json -o capsule.html
says WebAssembly home/capsule.html

# ---- a catalogue
library=$tests_folder/e2e/library
succeeds cc -shared -fPIC -I"$library" -I"$source_dir" -I"$bin/../include" "$library/library.c" -o home/library.so
ends 0 "$bin/dsdn-replay" export "$library/story" --catalogue home/library.so -o home/library.dsdn
ends 6 inside dsdn-replay --verify library.dsdn --require authorised
ends 0 inside dsdn-replay --verify library.dsdn --require authorised --catalogue library.so

# ---- a ticket with an HTTPS witness, wherever the system keeps its authorities
DSDN_ECONOMY=1 DSDN_PARAMETERS="$no_missed_challenges $no_storage_receipts" "$source_dir/scripts/dev-run.sh" start >out 2>err || { cat err; exit 1; }
ticket=$(grep -om1 'dsdnticket[a-z0-9]*' dev/ticket)
for name in witness stranger; do
    succeeds openssl req -x509 -newkey ed25519 -nodes -keyout $name.key -out $name.crt -subj /CN=$name -addext subjectAltName=IP:127.0.0.1
done
python3 "$tests_folder/e2e/tls_front.py" witness.crt witness.key "$(<dev/devnet.port)" >front.out &
front=$!
wait_line front.out
cp dev/user/genesis.json home/dev.json
audit=(dsdn-replay --verify "$ticket" --genesis dev.json --witness "https://127.0.0.1:$(number port front.out)")
confirmed() { # [VARIABLE=VALUE]
    ends 0 inside "$@" "${audit[@]}"
    says canonical
    says ", witnessed)"
}
ends 6 inside "${audit[@]}"
says "install ca-certificates" err
install -D witness.crt "home/trusted/$(openssl x509 -hash -noout -in witness.crt).0"
confirmed SSL_CERT_DIR=/home/trusted
# From the last choice to the first.  Each is then replaced by a wrong authority, over which the next must win.
for file in etc/{ssl/{cert,ca-bundle}.pem,pki/{tls/certs/ca-bundle.crt,ca-trust/extracted/pem/tls-ca-bundle.pem},ssl/certs/ca-certificates.crt}; do
    install -D witness.crt "$file"
    confirmed
    cp stranger.crt "$file"
done
ends 6 inside "${audit[@]}"
says "self-signed certificate" err

# ---- a nightly backup of this machine, whose tools keep their own libraries
private_scheduler "$work/cron"
printf '#!/bin/sh\nldd "$(command -v openssl)" >"%s"\n' "$work/child" >cron/pidof
mkdir site && seq 100000 >site/orders.csv
ends 0 home/bin/dsdn keys share -o home/share --home dev/user
ends 0 home/bin/dsdn backup site dsdn://web --nightly --home dev/user
says "moved or deleted: $work/home/bin/dsdn" err # the link, whose target an upgrade may change
says libcrypto child
! grep -F "$folder" child || fail "a child process gets these libraries of the archive"
# The timer outlasts an upgrade.
rm -r "home/${folder:?}" && tar -xf "home/$archive" -C "home/my programs"
echo "the second night" >site/news
ends 0 env -i -C / /bin/sh -c "$(crontab -l | cut -d' ' -f6-)"

# ---- restoring it in the system
ends 0 inside dsdn keys recover share-1 share-3
ends 0 inside dsdn init --join "$ticket"
restored() { inside dsdn sync dsdn://web restored &>log && diff -r site "home/restored$work/site" &>log; }
await restored || fail "the backup is not restored: $(head -c 600 log)"
exit $failed
