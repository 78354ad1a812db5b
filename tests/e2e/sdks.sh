# shellcheck shell=bash
# sdks.sh: installs the SDKs outside the source tree, as a user does, for test_sdks.sh.  Set $source_dir first.
#
# install_LANGUAGE PROGRAM... works in the current folder, and leaves there an executable for each named program: `tour` or `transfer`
# of the SDK's examples, or `operations`, its test.  The SDK comes from a package, or from the git repository $repository if that is set.
# shellcheck source=scripts/toolchains
. "${source_dir:?}/scripts/toolchains"
sdks=$source_dir/sdks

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

install_python() {
    local program from='wheels/dsdn-*.whl' pip=("$python_tools/bin/pip" --isolated --no-cache-dir --disable-pip-version-check)
    if [ -n "${repository:-}" ]; then
        from="git+file://$repository#subdirectory=sdks/python"
    else
        cp -r "$sdks/python" source && "${pip[@]}" wheel --no-deps --no-build-isolation --no-index -w wheels ./source || return
    fi
    # shellcheck disable=SC2086
    "${pip[@]}" install --no-build-isolation --no-index --target packages $from || return
    for program; do
        cp "$sdks/python/examples/$program.py" . || return
        launcher "$program" env "PYTHONPATH=$PWD/packages" "$python_tools/bin/python" "$PWD/$program.py"
    done
}

# npm takes only the root of a git repository as a package, so sdks/node gets a branch of its own.
install_node() {
    local program from
    export npm_config_cache=$PWD/cache npm_config_offline=true npm_config_audit=false npm_config_update_notifier=false
    if [ -n "${repository:-}" ]; then
        git -C "$repository" branch node "$(git -C "$repository" -c user.name=test -c user.email= commit-tree -m node HEAD:sdks/node)" || return
        from="git+file://$repository#node"
    else
        cp -r "$sdks/node" source && from=./$(npm pack --silent ./source) && rm -r source || return
    fi
    echo '{"type": "module"}' >package.json
    npm install "$from" || return
    for program; do
        cp "$sdks"/node/*/"$program.js" . && launcher "$program" node "$PWD/$program.js" || return
    done
}

# A module path cannot be a file: URL, so git is told where example.com/dsdn is.  The suffix .git keeps Go from asking that host.
install_go() {
    local program
    export GOPROXY=off GOFLAGS=-mod=mod
    printf 'module app\ngo 1.19\nrequire example.com/dsdn v0.0.0\n' >go.mod
    if [ -n "${repository:-}" ]; then
        export GOPRIVATE=example.com GOPROXY=direct GOMODCACHE=$PWD/modules GOFLAGS="-mod=mod -modcacherw" GIT_ALLOW_PROTOCOL=file:https
        export GIT_CONFIG_COUNT=1 GIT_CONFIG_KEY_0=url.file://$repository.insteadOf GIT_CONFIG_VALUE_0=https://example.com/dsdn
        go mod edit -replace "example.com/dsdn=example.com/dsdn.git/sdks/go@$(git -C "$repository" rev-parse HEAD)" || return
    else
        cp -r "$sdks/go" source && go mod edit -replace example.com/dsdn=./source || return
    fi
    for program; do
        case $program in
        operations) go test -c -vet=off -ldflags=-w -o operations example.com/dsdn ;;
        *) cp "$sdks/go/examples/$program/main.go" "$program.go" && go build -ldflags=-w "$program.go" ;;
        esac || return
    done
}

# The crate is unpacked with new times and at the same relative path each time, so the cache neither serves old code nor grows.
install_rust() {
    local program dependency='path = "dsdn"' offline=--offline built
    mkdir -p src/bin tests dsdn .cargo
    if [ -n "${repository:-}" ]; then # Cargo fetches from no git URL when it is offline, so the other crates are copied
        cargo vendor --offline --manifest-path "$sdks/rust/Cargo.toml" "$PWD/vendor" >.cargo/config.toml || return
        export CARGO_HOME=$PWD/cargo CARGO_TARGET_DIR=$PWD/target
        dependency="git = \"file://$repository\"" offline=
    else
        cargo package --offline --no-verify --allow-dirty --manifest-path "$sdks/rust/Cargo.toml" --target-dir target &&
            tar -xmf target/package/dsdn-*.crate -C dsdn --strip-components 1 || return
    fi
    printf '[package]\nname = "app"\nversion = "0.1.0"\nedition = "2021"\n[dependencies]\ndsdn = { %s }\n' "$dependency" >Cargo.toml
    cp "$sdks/rust/Cargo.lock" .
    exec {lock}>"$tool_cache/cargo.lock" && flock "$lock" # until the programs have been copied out of the shared cache
    for program; do
        case $program in
        operations) cp "$sdks/rust/tests/operations.rs" tests && built=(--test operations) ;;
        *) cp "$sdks/rust/examples/$program.rs" src/bin && built=(--bin "$program") ;;
        esac
        cargo build $offline --message-format json-render-diagnostics "${built[@]}" >built.json || return
        cp "$(jq -r --arg name "$program" 'select(.target.name == $name) | .executable' built.json)" "$program.bin" || return
        launcher "$program" "$PWD/$program.bin" "$([ "$program" != operations ] || echo --include-ignored)"
    done
    exec {lock}>&-
}
