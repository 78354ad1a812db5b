#!/bin/bash
# Fills the folder `root` with a base or a kernel package, and prints the base's platform.  It needs no privileges: packages are only
# unpacked, and the little that their installation scripts would add is made here.  The last line of standard error explains a failure.
#
#   base.sh python|node|kernel LISTS       LISTS is a folder that keeps apt's package lists
#   base.sh llama LISTS [FOLDER]           FOLDER has a build of llama.cpp
#   base.sh wasi LISTS PROGRAM
set -euo pipefail
shopt -s nullglob inherit_errexit
umask 022
export LC_ALL=C
name=$1 lists=$2 source=${3:-}

suite=trixie
keyring=/usr/share/keyrings/debian-archive-keyring.gpg
libraries=root/usr/lib/x86_64-linux-gnu
common=(bash dash coreutils findutils grep sed mawk tar gzip ca-certificates tzdata tzdata-legacy libstdc++6 libc-bin netbase ncurses-base)
# Only installation scripts and package managers need these.
unneeded='debconf|dpkg|node-corepack'

fail() { echo "$*" >&2; exit 1; }

# ---- Debian packages ----

# Finds the host's mirror by its label or, if the host has no package lists, by a suite that only Debian has.
# shellcheck disable=SC2016
host_mirror() { # LABEL SUFFIX
    {
        apt-get indextargets --format '$(REPO_URI)' "Label: $1"
        apt-get indextargets --no-release-info --format '$(REPO_URI) $(RELEASE)' | sed -nE "s/ (bookworm|trixie|(old)?stable)-$2\$//p"
    } | sed -n '/^cdrom:/!p' | sed -n 1p
}

# apt has no default mirror, but debootstrap has one.
default_mirror() {
    local tool
    tool=$(PATH=$PATH:/usr/sbin:/sbin command -v debootstrap) || return 0
    sed -nE 's/^DEF_MIRROR="(.*)"$/\1/p' "$tool"
}

# The host's proxy and credentials apply, but not its sources, pins, hooks or exceptions from signatures.
configure_apt() {
    local mirror security options="[arch=amd64 target=Packages signed-by=$keyring]"
    [ -r $keyring ] || fail "Debian's signing keys are missing; install the package debian-archive-keyring"
    mirror=$(host_mirror Debian updates) security=$(host_mirror Debian-Security security)
    if [ -z "$mirror" ]; then
        mirror=$(default_mirror)
        [ -n "$mirror" ] || fail "apt knows no Debian mirror; on Debian run \`apt-get update\`, and elsewhere install debootstrap, whose default mirror is then used"
        security=${security:-$mirror-security}
    fi
    [ -n "$security" ] || echo "apt has no source of Debian's security updates, so the newest ones are missing" >&2
    mkdir -p "$lists/partial" apt/archives/partial apt/empty debs
    : >apt/status
    {
        echo "deb $options $mirror $suite main"
        [ -z "$security" ] || echo "deb $options $security $suite-security main"
    } >apt/sources.list
    printf '#clear %s;\n' APT::Update APT::Architectures APT::Default-Release AptCli DPkg >apt/apt.conf
    apt_get=(apt-get -qq -c "$PWD/apt/apt.conf" -o "Dir::State=$PWD/apt" -o "Dir::State::Lists=$lists" -o "Dir::State::status=$PWD/apt/status"
        -o "Dir::Cache=$PWD/apt" -o Dir::Cache::pkgcache=pkgcache.bin -o Dir::Cache::srcpkgcache= -o Dir::Cache::Archives=archives
        -o "Dir::Etc::SourceList=$PWD/apt/sources.list" -o "Dir::Etc::SourceParts=$PWD/apt/empty"
        -o "Dir::Etc::Preferences=$PWD/apt/status" -o "Dir::Etc::PreferencesParts=$PWD/apt/empty"
        -o APT::Architecture=amd64 -o APT::Architectures::=amd64 -o APT::Sandbox::User=root -o Acquire::Retries=3
        -o APT::Install-Recommends=false -o APT::Install-Suggests=false
        -o Acquire::AllowInsecureRepositories=false -o APT::Get::AllowUnauthenticated=false)
}

# Unpacks those of the packages and their dependencies whose names match.
unpack() { # PATTERN PACKAGE...
    local names deb
    configure_apt
    {
        flock 9
        "${apt_get[@]}" update --error-on=any >&2 ||
            fail "apt-get cannot fetch or verify the package lists of Debian $suite; check the mirror, and update debian-archive-keyring"
        names=$("${apt_get[@]}" --print-uris install "${@:2}" | cut -d' ' -f2 | cut -d_ -f1 | grep -xE "$1" | grep -vxE "$unneeded")
        (cd debs && xargs "${apt_get[@]}" download <<<"$names" >&2)
    } 9<"$lists"
    for deb in debs/*.deb; do
        dpkg-deb --fsys-tarfile "$deb" | tar -xp -C root --no-same-owner --keep-directory-symlink \
            --exclude=./usr/share/{man,info,locale,lintian,bug,bash-completion}
    done
}

version_of() { dpkg-deb --field debs/"$1"_*.deb Version | sed -E 's/^[0-9]+://; s/[^0-9.].*//'; }

# Runs a program of the base with the base's libraries.
in_base() { env -i PYTHONHASHSEED=0 $libraries/ld-linux-x86-64.so.2 --library-path $libraries "root/usr/bin/$1" "${@:2}"; }

unpack_system() { # PACKAGE...
    unpack '.*' "${common[@]}" "$@"
    find root/usr/share/doc -type f ! -name copyright -delete
    find $libraries/gconv -name '*.so' ! -name 'UTF-*' ! -name UNICODE.so ! -name 'ISO8859-*' ! -name 'CP125*' -delete
    mkdir -p root/usr/local/{bin,lib}
    ln -s mawk root/usr/bin/awk
    ln -s which.debianutils root/usr/bin/which
    ln -s /usr/share/zoneinfo/Etc/UTC root/etc/localtime
    cp root/usr/share/libc-bin/nsswitch.conf root/etc/
    cat root/usr/share/ca-certificates/mozilla/*.crt >root/etc/ssl/certs/ca-certificates.crt
    printf '%s\n' root:x:0:0::/root:/bin/bash user:x:1000:1000::/tmp:/bin/bash nobody:x:65534:65534::/:/bin/false >root/etc/passwd
    printf '%s\n' root:x:0: user:x:1000: nogroup:x:65534: >root/etc/group
    basename -s .deb debs/*.deb >root/etc/dsdn-packages
    root/usr/sbin/ldconfig -r root
    rm -rf root/var/cache/ldconfig
    printf 'glibc=%s' "$(version_of libc6)"
}

# ---- bases ----

make_python() {
    local version library wheels
    unpack_system python3 python3-pip-whl libgomp1
    version=$(version_of python3)
    library=/usr/lib/python${version%.*} wheels=(root/usr/share/python-wheels/pip-*.whl)
    rm -rf "root$library"/{test,EXTERNALLY-MANAGED,sitecustomize.py}
    ln -s python3 root/usr/bin/python
    # pip is for those who extend the base.
    printf '#!/bin/sh\nexec python3 %s/pip "$@"\n' "${wheels[0]#root}" >root/usr/bin/pip
    chmod 755 root/usr/bin/pip
    in_base python3 -BSs -m compileall -qf --invalidation-mode unchecked-hash -d "$library" "root$library" >&2
    printf ' python=%s' "$version"
}

make_node() {
    unpack_system nodejs
    rm -rf root/usr/share/nodejs/@types
    printf ' node=%s' "$(version_of nodejs)"
}

# Prints the paths of the shared libraries that these files need.
needed_by() {
    local listing
    listing=$(ldd "$@" 2>&1) || true # a static program has none
    ! grep 'not found' <<<"$listing" >&2 || fail "a library of $1 is missing"
    sed -nE 's/^\t(.* => )?(\/.*) \(0x[0-9a-f]+\)$/\2/p' <<<"$listing" | sort -u
}

install_llama() {
    command -v micromamba >/dev/null || fail "Debian has no llama.cpp; install micromamba, or name a build with \`dsdn image build llama --llama FOLDER\`"
    source=$PWD/conda
    trap 'micromamba env remove --yes --prefix "$source" &>/dev/null || true' EXIT # from the user's list of environments
    micromamba create --yes --quiet --prefix "$source" --override-channels --channel conda-forge 'llama.cpp=*=cpu*' >conda.log 2>&1 ||
        { cat conda.log >&2; fail "micromamba cannot install llama.cpp from conda-forge"; }
}

make_llama() {
    local programs completion loaded needed file target=root/opt/llama
    [ -n "$source" ] || install_llama
    for programs in "$source"{/bin,/build/bin,}; do [ ! -x "$programs/llama-server" ] || break; done
    # Older versions call it llama-cli.
    for completion in "$programs"/llama-{completion,cli}; do [ ! -x "$completion" ] || break; done
    [ -x "$programs/llama-server" ] && [ -x "$completion" ] || fail "$source lacks llama-server or llama-completion"
    unpack_system
    install -D "$programs/llama-server" $target/bin/llama-server
    install -D "$completion" $target/bin/llama-completion
    # These are loaded at run time: ggml's back ends, and the parts of MKL that the base's environment selects.
    for file in "$programs"/libggml-cpu*.so; do cp "$file" $target/bin/; done
    loaded=("$programs"/../lib/libmkl_{core,intel_lp64,gnu_thread,avx2,def}.so.?)
    needed=$(needed_by "$programs/llama-server" "$completion" "$programs"/libggml-cpu*.so)
    [[ $needed != *libmkl_rt* ]] || needed+=$(printf '\n%s' "${loaded[@]}")
    while read -r file; do
        [ -z "$file" ] || [[ $file != "$source"/* && -e $libraries/${file##*/} ]] || install -D "$file" "$target/lib/${file##*/}"
    done <<<"$needed"
    $libraries/ld-linux-x86-64.so.2 --library-path $target/lib:$libraries $target/bin/llama-server --version >version 2>&1 ||
        fail "llama-server does not start with the base's libraries: $(tail -1 version)"
}

make_wasi() {
    local needed file libc
    install -D "$source" root/usr/bin/dsdn-wasi
    needed=$(needed_by "$source")
    libc=$(sed -n '/\/libc\.so/p' <<<"$needed")
    while read -r file; do
        case $file in
        */ld-linux*) install -D "$file" "root$file" ;;
        ?*) install -D "$file" "root${libc%/*}/${file##*/}" ;; # the base has neither this machine's run paths nor its ld.so.conf
        esac
    done <<<"$needed"
}

make_kernel() { unpack 'linux-(image|binary|modules)-[0-9].*' linux-image-cloud-amd64; }

[ "$(uname -m)" = x86_64 ] || fail "bases are built on x86-64 machines only"
mkdir root
"make_$name"
printf %s "$name" >root/.dsdn-base
