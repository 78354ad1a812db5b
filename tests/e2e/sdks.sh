# shellcheck shell=bash
# sdks.sh: installs the SDKs outside the source tree, as a user does, for test_sdks.sh.  Set $source_dir first.
#
# install_LANGUAGE PROGRAM... works in the current folder, and leaves there an executable for each named program: `tour` or `transfer`
# of the SDK's examples, or `operations`, its test.  The commands of docs/guide/sdks.md install the SDK from a copy in ./source,
# unless it is to come from the git repository $repository.
# shellcheck source=scripts/toolchains
. "${source_dir:?}/scripts/toolchains"
# shellcheck source=tests/e2e/manual.sh
. "$source_dir/tests/e2e/manual.sh"
sdks=$source_dir/sdks

from_chapter() { # HEADING: runs the commands of that section
    local commands
    commands=$(block guide/sdks "$1" bash) && typed "${commands//\/path\/to\/dsdn/$PWD/source}"
}
copy_sdk() { mkdir -p source/sdks && cp -r "$sdks/$1" source/sdks; } # LANGUAGE

install_library() { # BUILD PREFIX
    cmake --install "$1" --prefix "$2" >/dev/null || return
    export PKG_CONFIG_PATH=$2/lib/pkgconfig LD_LIBRARY_PATH=$2/lib
}

# missing LANGUAGE: prints what this machine lacks for it, if anything.
missing() {
    case $1 in
    python) [ -e "$python_tools/.from" ] || echo "setuptools and wheel" ;;
    node) command -v npm >/dev/null || echo Node ;;
    go) command -v go >/dev/null || echo Go ;;
    rust) has_crates "$sdks/rust" || echo "Rust or its crates" ;;
    esac
}

launcher() { # NAME COMMAND...
    printf '#!/bin/bash\nexec %s "$@"\n' "${*:2}" >"$1" && chmod +x "$1"
}

install_c() {
    local program
    for program; do
        # shellcheck disable=SC2046
        cc "$sdks/c/examples/$program.c" -o "$program" $(pkg-config --cflags --libs dsdn-sdk jansson) || return
    done
}

# The new environment borrows pip and setuptools from the tools, because installing its own takes six seconds.
install_with_tools() (
    python3() { command python3 "$@" --without-pip; }
    pip() { "${VIRTUAL_ENV:?}/bin/python" -m pip "$@"; }
    export -f python3 pip
    unset VIRTUAL_ENV
    PYTHONPATH=$(echo "$python_tools"/lib/*/site-packages) from_chapter Python
)

# pip downloads nothing.  It reads PIP_NO_BUILD_ISOLATION=0 as --no-build-isolation.
install_python() {
    local program
    export PIP_CONFIG_FILE=/dev/null PIP_NO_INDEX=1 PIP_NO_BUILD_ISOLATION=0 PIP_NO_CACHE_DIR=1 PIP_DISABLE_PIP_VERSION_CHECK=1
    if [ -n "${repository:-}" ]; then
        "$python_tools/bin/pip" install --target packages "git+file://$repository#subdirectory=sdks/python" || return
        export PYTHONPATH=$PWD/packages PATH=$python_tools/bin:$PATH
    else
        copy_sdk python && install_with_tools && rm -r source || return
        # shellcheck disable=SC1091
        . venv/bin/activate || return
    fi
    for program; do
        cp "$sdks/python/examples/$program.py" . && launcher "$program" python3 "$PWD/$program.py" || return
    done
}

# npm takes only the root of a git repository as a package, so sdks/node gets a branch of its own.
install_node() {
    local program
    export npm_config_cache=$PWD/cache npm_config_offline=true npm_config_audit=false npm_config_update_notifier=false
    if [ -n "${repository:-}" ]; then
        git -C "$repository" branch node "$(git -C "$repository" -c user.name=test -c user.email= commit-tree -m node HEAD:sdks/node)" || return
        echo '{}' >package.json && npm install "git+file://$repository#node" || return
    else
        copy_sdk node && typed "$(quoted guide/sdks Node '^npm ')" && from_chapter Node && rm -r source || return
    fi
    jq '.type = "module"' package.json >module.json && mv module.json package.json || return
    for program; do
        cp "$sdks"/node/*/"$program.js" . && launcher "$program" node "$PWD/$program.js" || return
    done
}

# A module path cannot be a file: URL, so git is told where example.com/dsdn is.  The suffix .git keeps Go from asking that host.
install_go() {
    local program
    export GOPROXY=off GOFLAGS=
    if [ -n "${repository:-}" ]; then
        printf 'module app\ngo 1.27\nrequire example.com/dsdn v0.0.0\n' >go.mod
        export GOPRIVATE=example.com GOPROXY=direct GOMODCACHE=$PWD/modules GOFLAGS="-mod=mod -modcacherw" GIT_ALLOW_PROTOCOL=file:https
        export GIT_CONFIG_COUNT=1 GIT_CONFIG_KEY_0=url.file://$repository.insteadOf GIT_CONFIG_VALUE_0=https://example.com/dsdn
        go mod edit -replace "example.com/dsdn=example.com/dsdn.git/sdks/go@$(git -C "$repository" rev-parse HEAD)" || return
    else
        copy_sdk go && from_chapter Go || return
    fi
    for program; do
        case $program in
        operations) go test -c -vet=off -ldflags=-w -o operations example.com/dsdn ;;
        *) cp "$sdks/go/examples/$program/main.go" "$program.go" && go build -ldflags=-w "$program.go" && rm "$program.go" ;;
        esac || return
    done
}

# The crate is unpacked with new times and at the same relative path each time, so the cache neither serves old code nor grows.
install_rust() {
    local program built
    mkdir -p src/bin tests source/sdks/rust .cargo
    printf '[package]\nname = "app"\nversion = "0.1.0"\nedition = "2024"\ndefault-run = "app"\n[dependencies]\n' >Cargo.toml
    echo 'fn main() {}' >src/main.rs
    cp "$sdks/rust/Cargo.lock" .
    if [ -n "${repository:-}" ]; then # Cargo fetches from no git URL when it is offline, so the other crates are copied
        cargo vendor --offline --manifest-path "$sdks/rust/Cargo.toml" "$PWD/vendor" >.cargo/config.toml || return
        export CARGO_HOME=$PWD/cargo CARGO_TARGET_DIR=$PWD/target
        echo "dsdn = { git = \"file://$repository\" }" >>Cargo.toml
    else
        export CARGO_NET_OFFLINE=true
        cargo package --no-verify --allow-dirty --manifest-path "$sdks/rust/Cargo.toml" --target-dir target &&
            tar -xmf target/package/dsdn-*.crate -C source/sdks/rust --strip-components 1 && from_chapter Rust || return
    fi
    exec {lock}>"$tool_cache/cargo.lock" && flock "$lock" # until the programs have been copied out of the shared cache
    for program; do
        case $program in
        operations) cp "$sdks/rust/tests/operations.rs" tests && built=(--test operations) ;;
        *) cp "$sdks/rust/examples/$program.rs" src/bin && built=(--bin "$program") ;;
        esac
        cargo build --message-format json-render-diagnostics "${built[@]}" >built.json || return
        cp "$(jq -r --arg name "$program" 'select(.target.name == $name) | .executable' built.json)" "$program.bin" || return
        launcher "$program" "$PWD/$program.bin" "$([ "$program" != operations ] || echo --include-ignored)"
    done
    exec {lock}>&-
}
